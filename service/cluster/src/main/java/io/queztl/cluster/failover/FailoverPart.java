package io.queztl.cluster.failover;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.process.ServiceLoop;
import io.queztl.cluster.checkpoint.CheckpointRecovery;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.member.ClusterPart;
import io.queztl.cluster.state.ClusterState;
import io.queztl.store.cluster.MemberFile;
import io.queztl.store.vm.StoredVm;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;

/**
 * A member's duty in failovers: as the holder of a lease, as the leader, and as a VM's new node.
 */
public final class FailoverPart implements ClusterPart {
    private static final Duration TICK = Duration.ofMillis(200);

    /** While no VM fails over, a change of the state is all that matters. */
    private static final Duration IDLE_TICK = Duration.ofSeconds(10);

    private final Cluster cluster;
    private final LeaseRenewer renewer;
    private final FailoverLeader leader;
    private final FolderKeeper keeper;
    private final List<Thread> threads = new ArrayList<>();
    private volatile Coverage coverage = new Coverage(ClusterState.EMPTY);
    private volatile boolean closed;

    /** One turn of a thread. */
    @FunctionalInterface
    private interface Turn {
        void take(Coverage coverage) throws InterruptedException;
    }

    /** Adds the service that other members call. */
    public FailoverPart(Cluster cluster, CheckpointRecovery checkpoints) {
        this.cluster = cluster;
        renewer = new LeaseRenewer(cluster);
        leader = new FailoverLeader(cluster, this::current);
        keeper = new FolderKeeper(cluster, checkpoints);
        cluster.peerServer().add(LeaseService.class, leader);
    }

    private Coverage current() {
        Coverage now = coverage.of(cluster.store().current());
        coverage = now;
        return now;
    }

    /** Starts the part's own threads, since a second is too coarse for leases. */
    @Override
    public synchronized void reconcile(ClusterState state) {
        if (closed || !threads.isEmpty()) {
            return;
        }
        // This thread never waits for another node.
        loop(
                "renewing the lease",
                now -> {
                    leader.observe();
                    renewer.renew(now);
                },
                () -> false);
        loop("watching the leases", _ -> leader.lead(), () -> false);
        loop("keeping the folders of VMs", keeper::pass, keeper::isUnsettled);
    }

    private void loop(String what, Turn turn, BooleanSupplier urgent) {
        threads.add(
                Thread.ofPlatform()
                        .daemon()
                        .name("queztl-failover")
                        .start(() ->
                                ServiceLoop.run(
                                        what, cluster.log(), () -> !closed && take(turn, urgent))));
    }

    private boolean take(Turn turn, BooleanSupplier urgent) throws InterruptedException {
        Coverage now = current();
        try {
            turn.take(now);
        } catch (CommandException e) {
            if (e.code() != ErrorCode.UNAVAILABLE) {
                throw e;
            }
        }
        cluster.store()
                .await(
                        now.state().index(),
                        now.vms().isEmpty() && !urgent.getAsBoolean() ? IDLE_TICK : TICK);
        return true;
    }

    @Override
    public synchronized void close() {
        closed = true;
        threads.forEach(Thread::interrupt);
        keeper.close();
        renewer.stop();
        try {
            if (MemberFile.exists(cluster.home()) && hasRunningVms() && !renewer.takeGrace()) {
                cluster.log()
                        .warn(
                                "the cluster has granted no grace, so VMs with --ha pause in a few seconds, and fail over unless the daemon is back by then.");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            cluster.peerServer().remove(LeaseService.class);
        }
    }

    /** If the host is shutting down and has ended them, they had better fail over at once. */
    private boolean hasRunningVms() {
        return current().grants(cluster.self()).keySet().stream()
                .anyMatch(id ->
                        cluster.local().store().folder(id) instanceof StoredVm vm && vm.running());
    }
}
