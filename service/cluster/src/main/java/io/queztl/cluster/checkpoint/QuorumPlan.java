package io.queztl.cluster.checkpoint;

import io.queztl.api.control.Mirroring.Counted;
import io.queztl.api.control.Mirroring.Progress;
import io.queztl.api.control.Mirroring.Status;
import io.queztl.cluster.state.Quorum;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Decides on the {@link Quorum} of a running VM. It has no clock and no I/O.
 *
 * <p>A holder joins in the cluster's state first, and the runner counts it afterwards. It leaves in
 * the other order, and only once a holder that stays has all that was acknowledged. The same holds
 * for being alone.
 *
 * @param wanted the holders that should stay
 * @param lost those that have not been current for a while
 * @param mayBeAlone whether no holder can be expected, in a cluster that is too small for three
 *     copies
 */
record QuorumPlan(Set<String> wanted, Set<String> lost, boolean mayBeAlone) {
    /** The content of the next quorum. */
    record Next(List<String> nodes, boolean alone) {}

    private List<String> current(Status status) {
        return status.holders().stream()
                .filter(each -> each.current() && wanted.contains(each.node()))
                .map(Progress::node)
                .toList();
    }

    /** Returns what the runner of a quorum should count. */
    Counted counted(Quorum quorum, Status status) {
        boolean served = current(status).stream().anyMatch(quorum.nodes()::contains);
        return new Counted(
                quorum.generation(),
                quorum.nodes().stream()
                        .filter(node -> !served || wanted.contains(node) && !lost.contains(node))
                        .toList(),
                quorum.alone() && !served && (mayBeAlone || status.counted().alone()));
    }

    /** Returns the first quorum of a process, which keeps what earlier ones have relied on. */
    static Next first(@Nullable Quorum earlier, Status status) {
        return new Next(
                earlier == null ? List.of() : earlier.nodes(),
                status.counted().alone() || earlier != null && earlier.alone());
    }

    /**
     * Returns the next quorum; null if it should stay.
     *
     * @param status the runner's answer to {@link #counted}
     */
    @Nullable Next next(Quorum quorum, Status status) {
        Counted counted = status.counted();
        List<String> current = current(status);
        boolean covered =
                counted.generation() == quorum.generation()
                        && status.holders().stream()
                                .anyMatch(each ->
                                        current.contains(each.node())
                                                && each.durable() >= status.acknowledged());
        boolean waived = mayBeAlone && current.isEmpty();
        boolean alone = waived || (covered ? counted.alone() : quorum.alone());
        // The first node makes the promise, also for what was acknowledged before.
        boolean joins = covered || alone || !quorum.nodes().isEmpty();
        Set<String> nodes = new TreeSet<>(joins ? current : List.of());
        nodes.addAll(waived ? List.of() : covered ? counted.nodes() : quorum.nodes());
        // Only a new generation lets the runner count more.
        boolean settled =
                counted.generation() == quorum.generation()
                        && (!joins || counted.nodes().containsAll(current))
                        && (!waived || counted.alone());
        return settled && alone == quorum.alone() && nodes.equals(Set.copyOf(quorum.nodes()))
                ? null
                : new Next(List.copyOf(nodes), alone);
    }
}
