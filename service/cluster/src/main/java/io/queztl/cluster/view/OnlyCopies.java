package io.queztl.cluster.view;

import io.queztl.api.Node;
import io.queztl.api.VmInfo;
import io.queztl.api.resource.VolumeInfo;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.content.DataPeer;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.MemberChange;
import io.queztl.cluster.state.VmRecord;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;

/** Finds the data that the cluster would lose with a member. */
final class OnlyCopies {
    private static final int SHOWN = 5;
    private static final Duration REMOVAL = Duration.ofSeconds(3);

    private OnlyCopies() {}

    /**
     * Checks a member that is to leave.
     *
     * @throws CommandException that names its data
     */
    static void requireNone(Cluster cluster, String member)
            throws IOException, InterruptedException {
        Node node = cluster.peers().service(member, Node.class);
        List<VmInfo> vms = node.list(true);
        MemberChange.Leave.requireNoVms(afterRemovals(cluster, member, vms), member);
        List<String> data = new ArrayList<>();
        vms.stream()
                .filter(vm -> vm.id() != null)
                .forEach(vm -> data.add("VM '%s'".formatted(vm.name())));
        node.volumes().list().stream()
                .filter(VolumeInfo::holdsData)
                .forEach(volume -> data.add("volume '%s'".formatted(volume.name())));
        cluster.peers()
                .service(member, VmOwner.class)
                .snapshotNames()
                .forEach(name -> data.add("snapshot '%s'".formatted(name)));
        data.addAll(lastCheckpoints(cluster, member));
        data.addAll(cluster.peers().service(member, DataPeer.class).otherData());
        if (!data.isEmpty()) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "node '%1$s' has the only copy of %2$s%3$s; run 'queztl cluster drain %1$s' and delete what stays, or add --force to leave it on that node."
                            .formatted(
                                    member,
                                    String.join(
                                            ", ", data.subList(0, Math.min(SHOWN, data.size()))),
                                    data.size() > SHOWN
                                            ? " and %d more".formatted(data.size() - SHOWN)
                                            : ""));
        }
    }

    /** A member drops the record of a removed VM in its next pass, which may be yet to come. */
    private static ClusterState afterRemovals(Cluster cluster, String member, List<VmInfo> vms)
            throws InterruptedException {
        Set<String> stored = new HashSet<>();
        vms.forEach(vm -> stored.add(String.valueOf(vm.id())));
        long end = System.nanoTime() + cluster.scaled(REMOVAL).toNanos();
        ClusterState state = cluster.store().current();
        while (end - System.nanoTime() > 0
                && state.vms().values().stream()
                        .anyMatch(vm -> vm.node().equals(member) && !stored.contains(vm.id()))) {
            state = cluster.store().await(state.index(), Duration.ofNanos(end - System.nanoTime()));
        }
        return state;
    }

    /** Names the member's checkpoints of VMs that no other member that answers has. */
    private static List<String> lastCheckpoints(Cluster cluster, String member) {
        ClusterState state = cluster.store().current();
        Predicate<String> stays =
                node ->
                        !node.equals(member)
                                && (node.equals(cluster.self())
                                        || cluster.health().apply(node) != null);
        List<String> last = new ArrayList<>();
        for (VmRecord vm : state.vms().values()) {
            List<String> holders = state.checkpoints().holders(vm.id());
            boolean intact = stays.test(vm.node()) && !state.failovers().isPending(vm.id());
            if (holders.contains(member) && !intact && holders.stream().noneMatch(stays)) {
                last.add("the checkpoint of VM '%s'".formatted(vm.name()));
            }
        }
        return last;
    }
}
