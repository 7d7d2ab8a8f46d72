package io.queztl.cluster.backup;

import io.queztl.api.Node;
import io.queztl.api.backup.BackupService;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.cluster.member.Cluster;
import io.queztl.linux.Log;
import io.queztl.node.VmRegistry;
import io.queztl.store.cluster.MemberFile;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The other members of this node's cluster, if it has one, as backups see them. Thread-safe. */
final class Members {
    private final Home home;
    private final Supplier<Backups.@Nullable Membership> membership;

    /** Those that have answered that they have no {@link BackupPeer}. */
    private final Set<String> outdated = ConcurrentHashMap.newKeySet();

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

    /** Returns whether a member runs a Queztl that knows only the schedules in VMs' folders. */
    boolean isOutdated(String member) {
        return outdated.contains(member);
    }

    BackupService service(String member) {
        return require().peers().service(member, Node.class).backups();
    }

    BackupPeer peer(String member) {
        return require().peers().service(member, BackupPeer.class);
    }

    /** Calls a member; returns null if it is silent or outdated, or the call fails. */
    <T> @Nullable T ask(String member, Function<BackupPeer, T> call) {
        try {
            T answer = call.apply(peer(member));
            outdated.remove(member);
            return answer;
        } catch (CommandException e) {
            // A failure of the connection has a cause, and the refusal of an unknown service none.
            if (e.code() == ErrorCode.UNAVAILABLE && e.getCause() == null) {
                outdated.add(member);
            }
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
     * Returns what this node backs up besides its own VMs. The first member by name that is alive
     * and can do so takes the cluster's configuration, and the VMs of outdated members.
     */
    List<Target> duties() {
        List<Target> duties = new ArrayList<>();
        if (cluster() instanceof Cluster cluster
                && cluster.store().expectedLeader() != null
                && others().stream()
                        .filter(name -> isAlive(name) && !isOutdated(name))
                        .allMatch(name -> name.compareTo(cluster.self()) > 0)) {
            duties.add(Target.ofCluster(clusterId()));
            if (!outdated.isEmpty()) {
                vms().stream()
                        .filter(vm -> vm.node() instanceof String node && isOutdated(node))
                        .forEach(duties::add);
            }
        }
        return duties;
    }

    String clusterId() {
        if (MemberFile.read(home) instanceof MemberFile file) {
            return file.cluster();
        }
        throw MemberFile.notAMember();
    }
}
