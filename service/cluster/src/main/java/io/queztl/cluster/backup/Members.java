package io.queztl.cluster.backup;

import io.queztl.api.Node;
import io.queztl.api.backup.BackupService;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.cluster.member.Cluster;
import io.queztl.node.VmRegistry;
import io.queztl.store.cluster.MemberFile;
import io.queztl.store.vm.VmStore;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The other members of this node's cluster, if it has one, as backups see them. Thread-safe. */
final class Members {
    private final Home home;
    private final Supplier<Backups.@Nullable Membership> membership;

    Members(Home home, Supplier<Backups.@Nullable Membership> membership) {
        this.home = home;
        this.membership = membership;
    }

    @Nullable Cluster cluster() {
        return membership.get() instanceof Backups.Membership member ? member.cluster() : null;
    }

    /**
     * Returns null only if the node is in no cluster, and fails while its membership is starting.
     */
    @Nullable Cluster clusterIfMember() {
        Cluster cluster = cluster();
        if (cluster == null && MemberFile.exists(home)) {
            throw new CommandException(
                    ErrorCode.UNAVAILABLE,
                    "this node is not connected to its cluster; see 'queztl cluster status'.");
        }
        return cluster;
    }

    Cluster require() {
        if (cluster() instanceof Cluster cluster) {
            return cluster;
        }
        throw MemberFile.notAMember();
    }

    /** Returns what registers a new VM under an id. */
    VmRegistry registry(String id) {
        return membership.get() instanceof Backups.Membership member
                ? member.registry().apply(id)
                : VmRegistry.NONE;
    }

    /** Returns the sorted names of all but this node. */
    List<String> others() {
        return cluster() instanceof Cluster cluster
                ? cluster.store().current().members().keySet().stream()
                        .filter(name -> !name.equals(cluster.self()))
                        .sorted()
                        .toList()
                : List.of();
    }

    boolean isAlive(String member) {
        return cluster() instanceof Cluster cluster && cluster.health().apply(member) != null;
    }

    BackupService service(String member) {
        return require().peers().service(member, Node.class).backups();
    }

    BackupPeer peer(String member) {
        return require().peers().service(member, BackupPeer.class);
    }

    /** Returns the names of all persistent VMs, here and on other members, by id. */
    Map<String, String> names() {
        Map<String, String> names = new HashMap<>();
        if (cluster() instanceof Cluster cluster) {
            cluster.store().current().vms().values().stream()
                    .filter(vm -> !vm.node().equals(cluster.self()))
                    .forEach(vm -> names.put(vm.id(), vm.name()));
        }
        VmStore.of(home).unsorted().forEach(vm -> names.put(vm.id(), vm.title()));
        return names;
    }

    /** Returns the VMs that the cluster has recorded on other members. */
    List<Target> vms() {
        return cluster() instanceof Cluster cluster
                ? cluster.store().current().vms().values().stream()
                        .filter(vm -> !vm.node().equals(cluster.self()))
                        .map(Target::of)
                        .toList()
                : List.of();
    }

    /**
     * Returns whether this node backs the cluster's configuration up: the first by name that is
     * alive.
     */
    boolean isFirst() {
        return cluster() instanceof Cluster cluster
                && cluster.store().expectedLeader() != null
                && others().stream()
                        .filter(this::isAlive)
                        .allMatch(name -> name.compareTo(cluster.self()) > 0);
    }

    String clusterId() {
        if (MemberFile.read(home) instanceof MemberFile file) {
            return file.cluster();
        }
        throw MemberFile.notAMember();
    }
}
