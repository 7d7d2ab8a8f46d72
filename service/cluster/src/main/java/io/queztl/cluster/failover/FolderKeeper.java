package io.queztl.cluster.failover;

import io.queztl.base.CommandException;
import io.queztl.base.DebugLog;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.checkpoint.CheckpointRecovery;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.FailoverChange;
import io.queztl.cluster.state.VmRecord;
import io.queztl.store.vm.Restarts;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/** Makes this node's folders of VMs that fail over follow the {@link FolderPlan}. */
final class FolderKeeper {
    private static final long SECOND = LeaseTimes.SECOND;
    private static final long IDLE_SCAN = 30 * SECOND;
    private static final long LONGEST_DELAY = 60 * SECOND;

    /** How long after a start or a stop a VM is examined in every pass. */
    private static final long RECENT_MILLIS = 3000;

    /** When a VM may next be started, and how long the wait after that will be. */
    private record Backoff(long notBefore, long delay) {}

    private final Cluster cluster;
    private final VmStore store;
    private final Takeover takeover;
    private final Set<String> busy = ConcurrentHashMap.newKeySet();
    private final Set<String> starting = ConcurrentHashMap.newKeySet();
    private final Map<String, Backoff> backoffs = new ConcurrentHashMap<>();
    private final Map<String, String> failures = new ConcurrentHashMap<>();
    private volatile boolean closed;

    // Only the thread of pass uses these.
    private Set<String> folders = Set.of();
    private long index = -1;
    private long scannedIndex = -1;
    private long scanned = System.nanoTime() - IDLE_SCAN;
    private long examined = scanned;

    FolderKeeper(Cluster cluster, CheckpointRecovery checkpoints) {
        this.cluster = cluster;
        store = cluster.local().store();
        takeover = new Takeover(cluster, checkpoints);
    }

    /** Starts what is due, and returns at once. */
    void pass(Coverage coverage) {
        ClusterState state = coverage.state();
        long now = System.nanoTime();
        if (now - scanned >= (state.index() == scannedIndex ? IDLE_SCAN : SECOND)) {
            folders = scan(state);
            scanned = now;
            scannedIndex = state.index();
        }
        boolean all = state.index() != index || now - examined >= SECOND;
        index = state.index();
        examined = all ? now : examined;
        Set<String> vms = new HashSet<>(folders);
        coverage.vms().stream()
                .filter(vm -> vm.node().equals(cluster.self()))
                .forEach(vm -> vms.add(vm.id()));
        backoffs.keySet().retainAll(vms);
        failures.keySet().retainAll(vms);
        for (String vm : vms) {
            if ((all || stored(vm).changedWithin(RECENT_MILLIS))
                    && !busy.contains(vm)
                    && isDue(vm, FolderPlan.next(cluster.self(), state, vm, folder(vm)))) {
                Task.start(busy, vm, () -> follow(vm), e -> failed(vm, e));
            }
        }
    }

    /** Returns the ids of the folders that failover is concerned with. */
    private Set<String> scan(ClusterState state) {
        Set<String> ids = new HashSet<>();
        for (StoredVm vm : store.folders()) {
            try {
                if (state.failovers().since(vm.id()) > 0
                        || StoredDefinition.placement(vm).failsOver()) {
                    ids.add(vm.id());
                }
            } catch (CommandException e) {
                DebugLog.ended(FolderKeeper.class, "reading a damaged VM, which does not start", e);
            }
        }
        return ids;
    }

    private StoredVm stored(String vm) {
        return new StoredVm(vm, null, store.path(vm));
    }

    private FolderPlan.@Nullable Folder folder(String vm) {
        StoredVm stored = stored(vm);
        // The place of a folder that has just been deleted reads as that of a new VM.
        FolderPlan.Folder folder =
                new FolderPlan.Folder(stored.place(), stored.running(), Restarts.isWanted(stored));
        return stored.exists() && stored.placeDamage() == null ? folder : null;
    }

    private boolean isDue(String vm, FolderPlan.Action action) {
        if (action != FolderPlan.Action.START) {
            return action != FolderPlan.Action.NONE;
        }
        Backoff wait = backoffs.get(vm);
        return !starting.contains(vm)
                && (wait == null || System.nanoTime() - wait.notBefore() >= 0);
    }

    /** Takes steps, each from the latest state, until none is due. */
    private void follow(String vm) throws IOException, InterruptedException {
        FolderPlan.Action last = FolderPlan.Action.NONE;
        while (!closed) {
            FolderPlan.Folder folder = folder(vm);
            ClusterState state = cluster.store().latest();
            FolderPlan.Action action = FolderPlan.next(cluster.self(), state, vm, folder);
            if (action == last || !isDue(vm, action)) {
                return;
            }
            act(action, state, vm, folder != null && folder.wanted());
            failures.remove(vm);
            last = action;
        }
    }

    private void act(FolderPlan.Action action, ClusterState state, String vm, boolean wanted)
            throws IOException, InterruptedException {
        VmRecord record = state.vms().get(vm);
        if (record != null && state.failovers().isPending(vm) && action != FolderPlan.Action.KILL) {
            takeover.act(action, state, record);
            return;
        }
        StoredVm stored = store.folder(vm);
        if (stored == null) {
            return;
        }
        switch (action) {
            case REPORT -> {
                long epoch = Objects.requireNonNull(record).epoch();
                long reports = state.failovers().entry(vm).reports();
                cluster.store().commit(new FailoverChange.SetWanted(vm, epoch, reports, wanted));
            }
            case START -> start(stored);
            case KILL -> VmLock.killHolder(stored);
            case DISCARD -> store.discard(stored);
            case SET_ASIDE ->
                    takeover.setAside(
                            stored,
                            record == null
                                    ? "the VM was removed from the cluster"
                                    : "the VM has failed over to node '%s'"
                                            .formatted(record.node()));
            case NONE, ADOPT, RESTORE, DECLINE, COMPLETE ->
                    throw new IllegalStateException(action + " outside a failover");
        }
    }

    private void start(StoredVm vm) throws IOException, InterruptedException {
        long now = System.nanoTime();
        long delay =
                backoffs.get(vm.id()) instanceof Backoff last
                                && now - last.notBefore() < LONGEST_DELAY
                        ? Math.min(2 * last.delay(), LONGEST_DELAY)
                        : SECOND;
        backoffs.put(vm.id(), new Backoff(now + delay, delay));
        // On another thread: a start may wait in the queue, and a stop must still be reported.
        Task.start(
                starting,
                vm.id(),
                () -> cluster.local().startIf(vm, Restarts::wasInterrupted, _ -> {}),
                e -> failed(vm.id(), e));
    }

    /** Logs a failure once; the next pass tries again. */
    private void failed(String vm, Exception e) {
        String message = Objects.requireNonNullElse(e.getMessage(), e.toString());
        boolean quorum =
                !(e instanceof CommandException known && known.code() == ErrorCode.UNAVAILABLE);
        if (quorum && !closed && !message.equals(failures.put(vm, message))) {
            VmRecord record = cluster.store().current().vms().get(vm);
            cluster.log()
                    .accept(
                            "failover of VM '%s': %s"
                                    .formatted(
                                            record == null ? stored(vm).title() : record.name(),
                                            message));
        }
    }

    /** Lets running steps finish, and begins no further one. */
    void close() {
        closed = true;
    }
}
