package io.queztl.cluster.checkpoint;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.api.control.ControlClient;
import io.queztl.api.control.Mirroring;
import io.queztl.api.control.Mirroring.Counted;
import io.queztl.api.control.Mirroring.Progress;
import io.queztl.api.control.Mirroring.Status;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.process.ServiceLoop;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.CheckpointChange;
import io.queztl.cluster.state.CheckpointHolders.Holders;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Member;
import io.queztl.cluster.state.Quorum;
import io.queztl.cluster.state.VmRecord;
import io.queztl.linux.Log;
import io.queztl.store.vm.StoredVm;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Carries out the {@link QuorumPlan} of one VM, on a thread of its own: tells the runner its
 * holders, and commits the quorum. It keeps nothing that correctness depends on.
 */
final class QuorumKeeper implements AutoCloseable {
    private static final long SETTLED_MILLIS = 1000;
    private static final long STOPPED_MILLIS = 250;
    private static final long FIRST_MILLIS = 20;

    /** A holder that is not current for this long leaves the quorum; a wait is reported. */
    private static final Duration PASSING = Duration.ofSeconds(3);

    /** A flush that takes this long brings the target of a migration back into the quorum. */
    private static final Duration STALL = Duration.ofSeconds(1);

    /** A journal of this size is replaced by a checkpoint before its time. */
    private static final long JOURNAL_BYTES = 256 << 20;

    private final Cluster cluster;
    private final String vm;
    private final Consumer<String> checkpointNow;
    private final Semaphore wakeUps = new Semaphore(0);
    private volatile boolean closed;
    private volatile @Nullable Wishes wishes;
    private volatile Report report = new Report(false, true, null);

    /** When each holder's last checkpoint of the stopped VM began, by {@link System#nanoTime}. */
    private final Map<String, Long> rested = new ConcurrentHashMap<>();

    // Only the thread uses these.
    private final TargetExclusion targetExclusion;
    private @Nullable Status status;
    private @Nullable Long stoppedSince;
    private long served = System.nanoTime();
    private long bytes;
    private long delay = FIRST_MILLIS;
    private final Map<String, Long> lastCurrent = new HashMap<>();
    private final Map<String, Long> sessions = new HashMap<>();

    /** See {@link HolderPlan} and {@link QuorumPlan#mayBeAlone}. */
    record Wishes(Holders holders, boolean mayBeAlone, @Nullable String migrationTarget) {}

    /**
     * What users see.
     *
     * @param synchronous whether a failover keeps every flush that completes
     * @param beginning whether that is about to be so
     */
    record Report(boolean synchronous, boolean beginning, @Nullable String problem) {
        static final Report NONE = new Report(false, false, null);
    }

    /**
     * @param checkpointNow has a holder get a checkpoint
     */
    QuorumKeeper(Cluster cluster, String vm, Consumer<String> checkpointNow) {
        this.cluster = cluster;
        this.vm = vm;
        this.checkpointNow = checkpointNow;
        targetExclusion = new TargetExclusion(cluster.scaled(STALL));
        Thread.ofPlatform()
                .daemon()
                .name("queztl-checkpoint")
                .start(() -> ServiceLoop.run("mirroring a VM's disks", cluster.log(), this::turn));
    }

    void follow(Wishes next) {
        if (!next.equals(wishes)) {
            wishes = next;
            wakeUps.release();
        }
    }

    /** Notes that a holder has a checkpoint of the stopped VM, which was begun at a time. */
    void rested(String node, long nanos) {
        rested.put(node, nanos);
    }

    Report report() {
        return report;
    }

    private boolean turn() throws InterruptedException {
        ClusterState state = cluster.store().current();
        long millis = SETTLED_MILLIS;
        try {
            if (state.vms().get(vm) instanceof VmRecord record
                    && Protection.ownFolder(cluster, state, record) instanceof StoredVm stored
                    && wishes instanceof Wishes now) {
                millis =
                        stored.running()
                                ? whileRunning(state, record, stored, now)
                                : whileStopped(state, record, now);
            }
        } catch (CommandException e) {
            // The process is starting or ending, or the cluster has no leader.
            Log.debug(QuorumKeeper.class, "a step for a VM's quorum", e);
            millis = soon();
        }
        boolean _ = wakeUps.tryAcquire(millis, TimeUnit.MILLISECONDS);
        wakeUps.drainPermits();
        return !closed;
    }

    /** Flushes may be waiting, but a wait that lasts must not keep the daemon busy. */
    private long soon() {
        delay = Math.min(delay + FIRST_MILLIS / 4, STOPPED_MILLIS);
        return delay;
    }

    /** No flush can complete before this thread has committed the quorum of the next process. */
    private long whileStopped(ClusterState state, VmRecord record, Wishes now)
            throws InterruptedException {
        status = null;
        delay = FIRST_MILLIS;
        Quorum quorum = state.checkpoints().quorum(vm);
        if (stoppedSince == null) {
            stoppedSince = System.nanoTime();
            if (quorum != null) {
                now.holders().all().forEach(checkpointNow);
            }
        }
        long since = stoppedSince;
        report = new Report(quorum != null && quorum.isLossless(), false, null);
        if (quorum == null) {
            return STOPPED_MILLIS;
        }
        List<String> nodes =
                now.holders().complete().stream()
                        .filter(node ->
                                quorum.writer() == null && quorum.nodes().contains(node)
                                        || rested.get(node) instanceof Long begun
                                                && begun - since > 0)
                        .toList();
        if (!nodes.isEmpty() && (quorum.writer() != null || !nodes.equals(quorum.nodes()))) {
            commit(record, quorum, null, new QuorumPlan.Next(nodes, false));
        }
        return STOPPED_MILLIS;
    }

    private long whileRunning(ClusterState state, VmRecord record, StoredVm stored, Wishes now)
            throws InterruptedException {
        stoppedSince = null;
        Quorum quorum = state.checkpoints().quorum(vm);
        Status before = status;
        boolean own =
                quorum != null
                        && before != null
                        && before.writer().equals(quorum.writer())
                        && quorum.epoch() >= state.failovers().since(vm);
        Set<String> wanted = new HashSet<>(now.holders().all());
        wanted.remove(cluster.self());
        if (now.migrationTarget() instanceof String target
                && before != null
                && targetExclusion.holds(target, wanted, before, System.nanoTime())) {
            wanted.remove(target);
        }
        QuorumPlan plan = new QuorumPlan(wanted, lost(), now.mayBeAlone());
        Operation.Mirror request =
                !state.supports(Quorum.VERSION)
                        ? new Operation.Mirror(null, null, new Counted(0, List.of(), true))
                        : own && quorum != null && before != null
                                ? new Operation.Mirror(
                                        before.writer(),
                                        holders(state),
                                        plan.counted(quorum, before))
                                : new Operation.Mirror(null, null, null);
        Status after = ask(stored, request);
        if (after == null) {
            return SETTLED_MILLIS;
        }
        follow(after);
        if (!state.supports(Quorum.VERSION)) {
            report = lossy("upgrade all nodes, and restart their daemons");
            return SETTLED_MILLIS;
        }
        if (quorum == null && !after.needed()) {
            report = new Report(true, false, null);
            return SETTLED_MILLIS;
        }
        if (quorum == null
                || !after.writer().equals(quorum.writer())
                || quorum.epoch() < state.failovers().since(vm)) {
            commit(record, quorum, after.writer(), QuorumPlan.first(quorum, after));
            return soon();
        }
        if (!own) {
            return 0;
        }
        report = report(quorum, after, now);
        if (plan.next(quorum, after) instanceof QuorumPlan.Next next) {
            commit(record, quorum, after.writer(), next);
            return soon();
        }
        boolean complete =
                after.counted().alone()
                        ? now.mayBeAlone()
                        : after.holders().stream().allMatch(Progress::current)
                                && quorum.isLossless();
        boolean settled = complete && now.migrationTarget() == null;
        delay = settled ? FIRST_MILLIS : delay;
        return settled ? SETTLED_MILLIS : soon();
    }

    /** Returns null if the process cannot mirror its disks. */
    private @Nullable Status ask(StoredVm stored, Operation.Mirror request) {
        String name = stored.title();
        try (ControlClient client = ControlClient.connect(RuntimeFolder.of(cluster.home()), name)) {
            return Operations.ask(client, request);
        } catch (CommandException e) {
            if (e.code() != ErrorCode.CONFLICT) {
                throw e;
            }
            report =
                    lossy(
                            "its process is of an older Queztl; run 'queztl migrate %s'"
                                    .formatted(name));
            return null;
        }
    }

    private static Report lossy(String remedy) {
        return new Report(
                false, false, "a failover loses the writes since the checkpoint; " + remedy);
    }

    /** Notes an answer, and requests the checkpoints that holders need. */
    private void follow(Status now) {
        long time = System.nanoTime();
        if (status == null || !status.writer().equals(now.writer())) {
            lastCurrent.clear();
            sessions.clear();
            bytes = 0;
            served = time;
            delay = FIRST_MILLIS;
        }
        status = now;
        served = now.waiting() ? served : time;
        boolean large = now.bytes() - bytes >= JOURNAL_BYTES;
        bytes = large ? now.bytes() : bytes;
        for (Progress each : now.holders()) {
            if (each.current() || !lastCurrent.containsKey(each.node())) {
                lastCurrent.put(each.node(), time);
            }
            boolean behind = each.session() != 0 && !each.current();
            // Once for each connection, since a feed repeats what has failed.
            if (behind && !Objects.equals(sessions.put(each.node(), each.session()), each.session())
                    || large) {
                checkpointNow.accept(each.node());
            } else if (each.current()) {
                sessions.remove(each.node());
            }
        }
    }

    private Set<String> lost() {
        long limit = System.nanoTime() - cluster.scaled(PASSING).toNanos();
        return lastCurrent.entrySet().stream()
                .filter(each -> each.getValue() - limit < 0)
                .map(Map.Entry::getKey)
                .collect(Collectors.toSet());
    }

    private List<Mirroring.Holder> holders(ClusterState state) {
        return state.checkpoints().of(vm).all().stream()
                .filter(node -> !node.equals(cluster.self()) && state.members().containsKey(node))
                .map(state::member)
                .map(QuorumKeeper::holder)
                .toList();
    }

    private static Mirroring.Holder holder(Member member) {
        return new Mirroring.Holder(
                member.name(),
                NodeAddress.resolveForRunner(member.address().host()),
                member.address().port(),
                member.fingerprint());
    }

    private Report report(Quorum quorum, Status now, Wishes wished) {
        if (quorum.alone() && wished.mayBeAlone()) {
            return new Report(
                    false,
                    false,
                    "no other node has its flushed writes, so it does not fail over by itself");
        }
        Set<String> lost = lost();
        String failures =
                now.holders().stream()
                        .filter(each -> each.problem() != null && lost.contains(each.node()))
                        .map(each -> "node '%s': %s".formatted(each.node(), each.problem()))
                        .collect(Collectors.joining("; "));
        String problem =
                System.nanoTime() - served > cluster.scaled(PASSING).toNanos()
                        ? "its flushes wait until another node has its disks"
                                + (failures.isEmpty() ? "" : " (%s)".formatted(failures))
                        : failures.isEmpty() ? null : "cannot send its writes to " + failures;
        return new Report(!quorum.alone(), quorum.alone() && problem == null, problem);
    }

    private void commit(
            VmRecord record,
            @Nullable Quorum previous,
            @Nullable String writer,
            QuorumPlan.Next next)
            throws InterruptedException {
        if (!closed) {
            cluster.store()
                    .commit(
                            new CheckpointChange.SetQuorum(
                                    vm,
                                    cluster.self(),
                                    record.epoch(),
                                    previous == null ? 0 : previous.generation(),
                                    writer,
                                    next.nodes(),
                                    next.alone()));
        }
    }

    @Override
    public void close() {
        closed = true;
        wakeUps.release();
    }
}
