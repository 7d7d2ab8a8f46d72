package io.queztl.cluster.failover;

import io.queztl.api.spec.PlacementSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.checkpoint.CheckpointRecovery;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.Change;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Damage;
import io.queztl.cluster.state.FailoverChange;
import io.queztl.cluster.state.VmRecord;
import io.queztl.linux.Log;
import io.queztl.store.vm.Place;
import io.queztl.store.vm.Restarts;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/** Makes this node's folders follow the {@link FolderPlan}, and says which of them may start. */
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
    private final CheckpointRecovery checkpoints;
    private final FolderCheck check;
    private final Clearances clearances;
    private final Set<String> busy = ConcurrentHashMap.newKeySet();
    private final Set<String> starting = ConcurrentHashMap.newKeySet();
    private final Map<String, Backoff> backoffs = new ConcurrentHashMap<>();
    private final Map<String, String> failures = new ConcurrentHashMap<>();
    private volatile boolean closed;

    // Only the thread of pass uses these.
    private Set<String> folders = Set.of();
    private final Set<String> withheld = new HashSet<>();
    private final Map<String, Long> moved = new HashMap<>();
    private long index = -1;
    private long scannedIndex = -1;
    private long scanned = System.nanoTime() - IDLE_SCAN;
    private long examined = scanned;

    FolderKeeper(Cluster cluster, CheckpointRecovery checkpoints) {
        this.cluster = cluster;
        store = cluster.local().store();
        takeover = new Takeover(cluster, checkpoints);
        this.checkpoints = checkpoints;
        check = new FolderCheck(cluster, checkpoints);
        clearances = new Clearances(cluster);
        // Before the daemon applies restart policies.
        ClusterState state = cluster.store().current();
        concerned(new Coverage(state), scan(state)).forEach(vm -> examine(state, vm));
        clearances.publish(state, withheld, moved);
    }

    /** Returns whether the next pass should not wait for a change of the state. */
    boolean isUnsettled() {
        return !clearances.isConfirmed()
                || !withheld.isEmpty()
                || !moved.isEmpty()
                || index != scannedIndex;
    }

    /** Starts what is due. It waits only for the first confirmation of the node's state. */
    void pass(Coverage known) throws InterruptedException {
        boolean first = !clearances.isConfirmed();
        Coverage coverage = first ? known.of(clearances.confirm()) : known;
        ClusterState state = coverage.state();
        long now = System.nanoTime();
        if (first || now - scanned >= (state.index() == scannedIndex ? IDLE_SCAN : SECOND)) {
            folders = scan(state);
            scanned = now;
            scannedIndex = state.index();
        }
        boolean all = first || state.index() != index || now - examined >= SECOND;
        index = state.index();
        examined = all ? now : examined;

        Set<String> vms = concerned(coverage, folders);
        backoffs.keySet().retainAll(vms);
        failures.keySet().retainAll(vms);
        check.retain(vms);
        withheld.retainAll(vms);
        moved.keySet().retainAll(vms);
        for (String vm : vms) {
            if ((all || withheld.contains(vm) || stored(vm).changedWithin(RECENT_MILLIS))
                    && isDue(vm, examine(state, vm))) {
                Task.start(busy, vm, () -> follow(vm), e -> failed(vm, e));
            }
        }
        clearances.publish(state, withheld, moved);
    }

    private Set<String> concerned(Coverage coverage, Set<String> scannedIds) {
        Set<String> vms = new HashSet<>(scannedIds);
        coverage.vms().stream()
                .filter(vm -> vm.node().equals(cluster.self()))
                .forEach(vm -> vms.add(vm.id()));
        return vms;
    }

    /** Notes whether a VM may start, and returns the next action. */
    private FolderPlan.Action examine(ClusterState state, String vm) {
        FolderCheck.Finding found = check.examine(state, vm);
        FolderPlan.Folder folder = found == null ? null : found.folder();
        if (folder != null && FolderPlan.hasMoved(cluster.self(), state, vm, folder.place())) {
            moved.put(vm, folder.place().epoch());
        } else {
            moved.remove(vm);
        }
        // The lease holds back a VM with --ha that is failing over.
        if (found == null
                || state.vms().get(vm) instanceof VmRecord record
                        && record.node().equals(cluster.self())
                        && (record.placement().failsOver()
                                ? folder != null && !found.isSound()
                                : state.failovers().isPending(vm))) {
            withheld.add(vm);
        } else {
            withheld.remove(vm);
        }
        return next(state, vm, found);
    }

    private FolderPlan.Action next(
            ClusterState state, String vm, FolderCheck.@Nullable Finding found) {
        return found == null
                ? FolderPlan.Action.NONE
                : FolderPlan.next(cluster.self(), state, vm, found.folder(), found.damage());
    }

    /** Returns the ids of the VMs that may need an action, apart from this node's with --ha. */
    private Set<String> scan(ClusterState state) {
        Set<String> ids = new HashSet<>();
        Set<String> present = new HashSet<>();
        for (StoredVm vm : listFolders()) {
            present.add(vm.id());
            if (state.failovers().since(vm.id()) > 0
                    || state.vms().get(vm.id()) instanceof VmRecord record
                            && !record.isAt(cluster.self())
                    || FolderCheck.placement(vm) instanceof PlacementSpec placement
                            && placement.failsOver()) {
                ids.add(vm.id());
            }
        }
        for (VmRecord vm : state.vms().values()) {
            if (vm.node().equals(cluster.self())
                    && (!present.contains(vm.id())
                            || !stored(vm.id()).exists()
                            || state.failovers().damage(vm) != null)) {
                ids.add(vm.id());
            }
        }
        return ids;
    }

    /** If the list cannot be read, each of this node's VMs is examined by itself. */
    private List<StoredVm> listFolders() {
        try {
            return store.folders();
        } catch (CommandException e) {
            Log.warn(
                    FolderKeeper.class,
                    "cannot list the folders of this node's VMs",
                    e,
                    "each is examined by itself; check the data folder's disk");
            return List.of();
        }
    }

    private StoredVm stored(String vm) {
        return new StoredVm(vm, null, store.path(vm));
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
            ClusterState before = cluster.store().current();
            FolderCheck.Finding found = check.examine(before, vm);
            ClusterState state = cluster.store().latest();
            FolderPlan.Action action = next(state, vm, found);
            if (!Objects.equals(before.vms().get(vm), state.vms().get(vm))) {
                continue; // the finding is about an earlier record
            }
            if (found == null || action == last || !isDue(vm, action)) {
                return;
            }
            act(action, state, vm, found);
            failures.remove(vm);
            last = action;
        }
    }

    private void act(
            FolderPlan.Action action, ClusterState state, String vm, FolderCheck.Finding found)
            throws IOException, InterruptedException {
        VmRecord record = state.vms().get(vm);
        if (record != null && state.failovers().isPending(vm) && action != FolderPlan.Action.KILL) {
            takeover.act(action, state, record);
            return;
        }
        if (record != null && action == FolderPlan.Action.REPORT_DAMAGE) {
            report(record, found.damage());
            return;
        }
        StoredVm stored = store.folder(vm);
        if (stored == null || !(found.folder() instanceof FolderPlan.Folder folder)) {
            return;
        }
        switch (action) {
            case REPORT -> {
                long epoch = Objects.requireNonNull(record).epoch();
                long reports = state.failovers().entry(vm).reports();
                cluster.store()
                        .commit(new FailoverChange.SetWanted(vm, epoch, reports, folder.wanted()));
            }
            case VERIFY -> checkpoints.verify(stored);
            case START -> start(stored);
            case KILL -> VmLock.killHolder(stored);
            case DISCARD -> store.discard(stored);
            case SET_ASIDE -> takeover.setAside(stored, whyOutdated(state, record, folder.place()));
            case NONE, REPORT_DAMAGE, ADOPT, RESTORE, DECLINE, COMPLETE ->
                    throw new IllegalStateException(action + " outside a failover");
        }
    }

    private static String whyOutdated(ClusterState state, @Nullable VmRecord vm, Place place) {
        if (vm == null) {
            return "the VM was removed from the cluster";
        }
        return (place.epoch() < state.failovers().since(vm.id())
                        ? "the VM has failed over to node '%s'"
                        : "the VM has migrated to node '%s' since")
                .formatted(vm.node());
    }

    private void report(VmRecord vm, @Nullable Damage damage) throws InterruptedException {
        Change change = new FailoverChange.ReportDamage(vm.id(), vm.epoch(), damage);
        String text = damage == null ? "its folder is intact again" : damage.on(cluster.self());
        cluster.store().commit(change);
        cluster.log().warn("VM '%s': %s.".formatted(vm.name(), text));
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
                    .warn(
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
