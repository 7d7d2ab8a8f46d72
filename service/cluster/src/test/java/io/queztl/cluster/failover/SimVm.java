package io.queztl.cluster.failover;

import io.queztl.cluster.state.Damage;
import io.queztl.cluster.state.Failovers;
import io.queztl.cluster.state.VmRecord;
import io.queztl.store.cluster.Lease;
import io.queztl.store.cluster.LeaseCheck;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** A VM of a {@link SimWorld}: its processes on all nodes, its shared disk, and its user. */
final class SimVm {
    /** A process of the VM. */
    static final class Runner {
        final LeaseCheck check;

        /** False before the hand-over at the target of a migration, and after it at the source. */
        boolean runsGuest;

        /** It has checked its lease, and has not written yet. */
        boolean writing;

        /** The storage refuses it. */
        boolean fenced;

        /** How many writes its guest believes the shared disk to have. */
        long writes;

        Runner(LeaseCheck check) {
            this.check = check;
        }
    }

    final String id;
    final List<Runner> runners = new ArrayList<>();

    /** Without --ha it has a restart policy, and its processes need no lease. */
    final boolean failsOver;

    final Lease endlessLease;
    final SimData empty = new SimData();

    /** What any node has set aside. */
    final List<SimData> aside = new ArrayList<>();

    private final SimWorld world;
    private final boolean shared;
    private @Nullable Runner lock;
    private long writes;

    /** Whether a command of the user's is waiting for the cluster's record. */
    private boolean commanded;

    /** Whether the user was told that the VM has stopped. */
    private boolean stopped;

    /**
     * @param shared whether its disk is on Ceph
     */
    SimVm(SimWorld world, String id, boolean shared, boolean failsOver) {
        this.failsOver = failsOver;
        endlessLease = new Lease(0, Long.MAX_VALUE, Map.of(id, new Lease.Grant(0, true)));
        this.world = world;
        this.id = id;
        this.shared = shared;
    }

    VmRecord record() {
        return Objects.requireNonNull(world.state.vms().get(id));
    }

    SimNode owner() {
        return world.node(record().node());
    }

    /** A frozen process counts too, since it may continue at any moment. */
    void checkOneWriter() {
        if (runners.size() > 1
                && runners.stream().filter(each -> each.runsGuest && each.check.holds()).count()
                        > 1) {
            throw new AssertionError("two processes of %s may write".formatted(id));
        }
    }

    /** Boots the guest; false if another process has its disk. */
    boolean boot(Runner runner) {
        if (stopped) {
            throw new AssertionError("%s was started after its user had stopped it".formatted(id));
        }
        runner.writes = writes;
        return resume(runner);
    }

    /** Continues the guest; false if another process has its disk. */
    boolean resume(Runner runner) {
        if (isFenceable()
                && (runner.fenced || lock != null && lock != runner && runners.contains(lock))) {
            return false;
        }
        lock = runner;
        runner.runsGuest = true;
        checkOneWriter();
        return true;
    }

    /** Pauses the guest for a hand-over. */
    void release(Runner runner) {
        runner.runsGuest = false;
        lock = lock == runner ? null : lock;
    }

    private boolean isFenceable() {
        return shared && world.fault != Fault.UNFENCED_STORAGE;
    }

    @Nullable Runner lockHolder() {
        return isFenceable() ? lock : null;
    }

    void breakLock(Runner holder) {
        if (lock == holder) {
            holder.fenced = true;
            lock = null;
        }
    }

    /** Completes a write; false if the storage refuses it. */
    boolean write(Runner runner) {
        runner.writing = false;
        if (runner.fenced) {
            world.count("write refused");
            return false;
        }
        if (shared && runner.writes++ != writes++) {
            throw new AssertionError("two processes have written to the disk of " + id);
        }
        return true;
    }

    /** Gives a command on the VM's node, which then waits until its lease shows the result. */
    void startOrStop() {
        SimHost host = owner().host;
        SimHost.Folder folder = host.folder(id);
        if (commanded
                || !failsOver
                || host.readOnly
                || folder == null
                || !owner().isSound(folder)
                || !folder.isIdle()
                || !host.shows(id, folder.wanted)) {
            return;
        }
        commanded = true;
        stopped = false;
        folder.wanted = !folder.wanted;
        if (!folder.wanted) {
            folder.end();
        }
        awaitRecord(host, folder.wanted, world.now + 15 * SimWorld.SECOND);
    }

    /**
     * A folder from before a stop may undo it, if no holder that answers has a later checkpoint.
     */
    void forgetStop() {
        stopped = false;
    }

    private void awaitRecord(SimHost host, boolean wanted, long end) {
        if (host.shows(id, wanted) || world.now > end) {
            commanded = false;
            stopped = !wanted && host.shows(id, false);
            world.count(stopped ? "stopped" : "commanded");
        } else {
            world.after(SimWorld.TICK, () -> awaitRecord(host, wanted, end));
        }
    }

    /** Returns whether it has one folder, and runs there if it should. */
    boolean isAtRest() {
        Failovers.Entry entry = world.state.failovers().entry(id);
        SimHost.Folder own = owner().host.folder(id);
        if (!failsOver) {
            // Nothing can replace a lost folder, but the record must stay and say so.
            return record().migration() == null
                    && world.state.failovers().damage(record())
                            == (own == null ? Damage.MISSING : null)
                    && world.nodes.values().stream()
                            .allMatch(node -> node == owner() || node.host.folder(id) == null)
                    && runners.size() == (own == null || !own.wanted ? 0 : 1);
        }
        return entry.pending() == null
                && entry.obstacle() == null
                && world.state.failovers().damage(record()) == null
                && record().migration() == null
                && own != null
                && own.isIdle()
                && own.wanted == entry.wanted()
                && world.nodes.values().stream()
                                .filter(node -> node.host.folder(id) != null)
                                .count()
                        == 1
                && runners.size() == (entry.wanted() ? 1 : 0)
                && runners.stream().allMatch(each -> each.runsGuest && each.check.holds());
    }

    @Override
    public String toString() {
        return record()
                + world.nodes.values().stream()
                        .map(node -> " " + node.name + ": " + node.host.folder(id))
                        .collect(Collectors.joining());
    }
}
