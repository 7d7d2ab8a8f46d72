package io.queztl.cluster.backup;

import io.queztl.api.Node;
import io.queztl.api.backup.BackupService;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.cluster.member.Cluster;
import io.queztl.linux.Log;
import io.queztl.node.VmRegistry;
import io.queztl.store.cluster.MemberFile;
import java.util.List;
import java.util.function.Function;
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

    /** Calls a member; returns null if it is silent, or the call fails. */
    <T> @Nullable T ask(String member, Function<BackupPeer, T> call) {
        try {
            return call.apply(peer(member));
        } catch (CommandException e) {
            Log.debug(Members.class, "a call for backups to node '%s'".formatted(member), e);
            return null;
        }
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
