package io.queztl.cluster.failover;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.checkpoint.CheckpointRecovery;
import io.queztl.cluster.migration.Migration;
import io.queztl.cluster.migration.TestReconciler;
import io.queztl.cluster.scheduler.NodeLoad;
import io.queztl.cluster.scheduler.Workload;
import io.queztl.cluster.state.Change;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.ClusterStore;
import io.queztl.cluster.state.Damage;
import io.queztl.cluster.state.FailoverChange;
import io.queztl.cluster.state.Failovers;
import io.queztl.cluster.state.MigrationChange;
import io.queztl.cluster.state.VmChange;
import io.queztl.cluster.state.VmRecord;
import io.queztl.store.cluster.Lease;
import io.queztl.store.vm.Place;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The daemon of a simulated node. It calls the real {@link LeaseHolder}, {@link LeaseTable}, {@link
 * LeaderPlan}, {@link FolderPlan} and reconciler in the order of {@link FailoverPart}'s threads,
 * and may be delayed, frozen or killed between any two steps.
 */
final class SimNode implements ClusterStore {
    /** What a daemon forgets when it ends. */
    private final class Memory {
        final LeaseHolder holder = new LeaseHolder(name);
        final LeaseTable table = new LeaseTable(SimWorld.TIMES);
        final LeaderPlan plan = new LeaderPlan(table, SimWorld.TIMES, Workload::of);
        final SimCheckpoints checkpoints = new SimCheckpoints(world, SimNode.this);
        final Set<String> unheard = new HashSet<>(world.nodes.keySet());
        final TestReconciler reconciler =
                new TestReconciler(name, SimNode.this, host, SimNode.this::reach);
        final Set<String> busy = new HashSet<>();
        final Set<String> coordinated = new HashSet<>();
        int ticks;
    }

    private static final Set<FolderPlan.Action> WRITING =
            Set.of(
                    FolderPlan.Action.SET_ASIDE,
                    FolderPlan.Action.RESTORE,
                    FolderPlan.Action.ADOPT,
                    FolderPlan.Action.COMPLETE);

    final String name;
    final SimHost host;

    /** The term in which it believes that it leads, or 0. */
    long leaderTerm;

    private final SimWorld world;
    private Coverage seen = new Coverage(ClusterState.EMPTY);
    private @Nullable Memory daemon;
    private long frozenUntil;

    SimNode(SimWorld world, String name) {
        this.world = world;
        this.name = name;
        host = new SimHost(world);
    }

    // ---- life and death

    void startDaemon() {
        if (daemon == null) {
            Memory memory = new Memory();
            daemon = memory;
            later(memory, SimWorld.TICK, () -> tick(memory));
        }
    }

    void killDaemon(long duration) {
        daemon = null;
        leaderTerm = 0;
        frozenUntil = 0;
        world.after(duration, this::startDaemon);
    }

    void crash(long duration) {
        killDaemon(duration);
        host.reboot();
    }

    void stopDaemon(long duration) {
        if (!(daemon instanceof Memory memory) || !isAwake()) {
            return;
        }
        memory.holder.stop();
        later(memory, 3 * SimWorld.SECOND, () -> killDaemon(duration));
        if (world.fault != Fault.UNRECORDED_GRACE) {
            commit(new FailoverChange.BeginGrace(name));
        }
        ask(memory, new LeaseHolder.Request(host.clock(), true, false));
    }

    void freeze(long duration, boolean withRunners) {
        frozenUntil = world.now + duration;
        if (withRunners) {
            host.freeze(duration);
        }
    }

    void heal() {
        frozenUntil = 0;
        host.freeze(0);
        host.readOnly = false;
        world.after(4 * SimWorld.SECOND, this::startDaemon);
    }

    boolean isAwake() {
        return daemon != null && world.now >= frozenUntil;
    }

    /** Takes a step of a daemon, unless that has ended by then. */
    private void later(Memory memory, long delay, SimWorld.Action step) {
        world.after(
                delay,
                () -> {
                    if (daemon == memory && isAwake()) {
                        step.run();
                    } else if (daemon == memory) {
                        later(memory, world.between(1, SimWorld.SECOND), step);
                    }
                });
    }

    /** Takes a step after a delay, during which a key is in a set. */
    private void soon(Memory memory, Set<String> set, String key, SimWorld.Action step) {
        set.add(key);
        later(
                memory,
                world.latency(),
                () -> {
                    set.remove(key);
                    step.run();
                });
    }

    /** Takes the next step of a migration's coordinator. */
    void coordinate(String vm, SimWorld.Action step) {
        Memory memory = Objects.requireNonNull(daemon);
        soon(memory, memory.coordinated, vm, step);
    }

    private void tick(Memory memory) throws Exception {
        later(memory, SimWorld.TICK, () -> tick(memory));
        long term = observe(memory);
        if (memory.holder.next(seen, host.clock()) instanceof LeaseHolder.Request request) {
            ask(memory, request);
        }
        if (term != 0 && !memory.busy.contains("leader")) {
            lead(memory, term);
        }
        for (SimVm vm : world.vms) {
            if (!memory.busy.contains(vm.id)
                    && plan(memory, vm, current()) != FolderPlan.Action.NONE) {
                soon(memory, memory.busy, vm.id, () -> follow(memory, vm));
            }
        }
        if (memory.ticks++ % 5 == 0) {
            for (SimNode other : world.nodes.values()) {
                if (memory.unheard.contains(other.name) && world.answers(this, other)) {
                    later(memory, 12 * SimWorld.SECOND, () -> memory.unheard.remove(other.name));
                }
            }
            world.vms.forEach(vm -> protectOrRestart(memory, vm));
            memory.reconciler.pass(current(), memory.coordinated::contains);
            if (!host.confirmed) {
                latest();
                host.confirmed = true;
            }
        }
    }

    private void protectOrRestart(Memory memory, SimVm vm) {
        if (!(host.folder(vm.id) instanceof SimHost.Folder folder)) {
            return;
        }
        if (vm.failsOver) {
            memory.checkpoints.send(folder, world.anyNode());
        } else if (world.fault == Fault.FILES_ARE_BELIEVED
                || host.confirmed && !FolderPlan.hasMoved(name, current(), vm.id, folder.place)) {
            host.start(folder);
        }
    }

    /** Returns whether a user's command may start a VM from a folder. */
    boolean isSound(SimHost.Folder folder) {
        return daemon != null && daemon.checkpoints.age(folder) == CheckpointRecovery.Age.CURRENT;
    }

    // ---- leases

    private long observe(Memory memory) {
        memory.table.observe(
                world.fault == Fault.TABLE_OUTLIVES_TERM ? 1 : leaderTerm, host.clock());
        return leaderTerm;
    }

    private void ask(Memory memory, LeaseHolder.Request request) {
        for (SimNode voter : world.voters()) {
            if (voter.leaderTerm != 0
                    && (world.linked(this, voter)
                            || memory.holder.needsRelay(host.clock())
                                    && world.relay(this, voter) != null)
                    && voter.daemon instanceof Memory other) {
                Consumer<LeaseService.Granted> reply =
                        answer ->
                                later(
                                        memory,
                                        world.latency(),
                                        () -> accept(memory, request, answer));
                voter.later(other, world.latency(), () -> voter.grant(other, this, request, reply));
            }
        }
    }

    private void grant(
            Memory memory,
            SimNode node,
            LeaseHolder.Request request,
            Consumer<LeaseService.Granted> reply) {
        long term = observe(memory);
        if (term == 0) {
            return;
        }
        memory.table.asked(node.name, host.clock());
        later(
                memory,
                world.latency(),
                () -> {
                    if ((world.confirms(this, term) || world.fault == Fault.UNCONFIRMED_GRANT)
                            && (world.linked(node, this) || world.relay(node, this) != null)) {
                        reply.accept(seen.grant(node.name, request.stopping(), SimWorld.TIMES));
                        if (world.mishap(1)) {
                            world.strike(node);
                        }
                    }
                });
    }

    private void accept(Memory memory, LeaseHolder.Request request, LeaseService.Granted answer) {
        if (!(memory.holder.leaseOf(request, answer) instanceof Lease lease)) {
            return;
        }
        long deadline =
                switch (world.fault) {
                    case LEASE_FROM_ANSWER -> host.clock() + answer.nanos();
                    case UNRECORDED_GRACE ->
                            request.stopping()
                                    ? lease.askedNanos() + SimWorld.TIMES.grace()
                                    : lease.deadlineNanos();
                    default -> lease.deadlineNanos();
                };
        host.lease = new Lease(lease.askedNanos(), deadline, lease.vms());
        if (memory.holder.written(lease, request, answer) instanceof Change change) {
            later(memory, world.latency(), () -> commit(change));
        }
    }

    // ---- the leader

    private void lead(Memory memory, long term) {
        ClusterState state = current();
        List<VmRecord> due = new ArrayList<>(memory.plan.due(seen, host.clock()));
        if (world.fault == Fault.NO_WAIT_AFTER_REVOCATION) {
            seen.vms().stream()
                    .filter(vm ->
                            state.failovers().entry(vm.id()).pending()
                                            instanceof Failovers.Pending pending
                                    && !pending.assigned())
                    .forEach(due::add);
        }
        if (due.isEmpty()) {
            return;
        }
        soon(
                memory,
                memory.busy,
                "leader",
                () -> {
                    if (world.confirms(this, term)) {
                        List<NodeLoad> loads = loads();
                        soon(
                                memory,
                                memory.busy,
                                "leader",
                                () -> decide(memory, term, state, due, loads));
                    }
                });
    }

    private List<NodeLoad> loads() {
        long size = 16L << 30;
        return world.nodes.values().stream()
                .filter(node -> world.answers(this, node))
                .map(node ->
                        new NodeLoad(
                                node.name,
                                node.host.readOnly,
                                false,
                                4,
                                size,
                                0,
                                0,
                                world.mishap(25) ? 0 : size))
                .toList();
    }

    private void decide(
            Memory memory,
            long term,
            ClusterState state,
            List<VmRecord> due,
            List<NodeLoad> loads) {
        if (observe(memory) != term) {
            return;
        }
        Set<String> unheard = new HashSet<>(world.nodes.keySet());
        for (SimNode node : world.nodes.values()) {
            if (world.answers(this, node) && node.daemon instanceof Memory other) {
                unheard.retainAll(other.unheard);
            }
        }
        for (LeaderPlan.Step step : memory.plan.steps(state, due, loads, unheard, host.clock())) {
            later(memory, world.latency(), () -> take(step));
        }
    }

    private void take(LeaderPlan.Step step) throws Exception {
        switch (step) {
            case LeaderPlan.Commit(VmRecord _, FailoverChange change) -> commit(change);
            case LeaderPlan.Conclude(VmRecord vm, VmRecord.Migration migration) ->
                    reach(migration.target()).concludeAsTarget(SimMigration.of(vm));
            case LeaderPlan.Cancel(VmRecord vm, FailoverChange otherwise) -> {
                Migration migration = SimMigration.of(vm);
                if (!cancel(migration)) {
                    commit(
                            world.fault == Fault.FORCED_ABORT
                                    ? new MigrationChange.AbortMigration(vm.id(), migration.id())
                                    : otherwise);
                }
            }
        }
    }

    private boolean cancel(Migration migration) throws Exception {
        try {
            TestReconciler source = reach(migration.source());
            SimHost other = world.node(migration.source()).host;
            if (other.isSending(migration.vm(), migration.id())) {
                return other.cancel(migration.vm(), migration.id());
            }
            source.concludeAsSource(migration);
            return true;
        } catch (CommandException e) {
            return false;
        }
    }

    // ---- folders

    private FolderPlan.Action plan(Memory memory, SimVm vm, ClusterState state) {
        FolderPlan.Folder folder =
                host.folder(vm.id) instanceof SimHost.Folder own
                        ? new FolderPlan.Folder(
                                own.place,
                                own.runner != null,
                                own.wanted,
                                vm.failsOver,
                                !vm.failsOver
                                        || memory.checkpoints.age(own)
                                                != CheckpointRecovery.Age.UNKNOWN)
                        : null;
        return FolderPlan.next(name, state, vm.id, folder, damage(memory, vm));
    }

    private @Nullable Damage damage(Memory memory, SimVm vm) {
        if (!(host.folder(vm.id) instanceof SimHost.Folder folder)) {
            return Damage.MISSING;
        }
        if (vm.failsOver && memory.checkpoints.age(folder) == CheckpointRecovery.Age.OUTDATED) {
            return Damage.OUTDATED;
        }
        return vm.failsOver && host.readOnly ? Damage.DISK : null;
    }

    private void follow(Memory memory, SimVm vm) {
        ClusterState state = latest();
        FolderPlan.Action action = plan(memory, vm, state);
        SimHost.Folder folder = host.folder(vm.id);
        boolean wanted = folder != null && folder.wanted;
        SimVm.Runner holder = vm.lockHolder();
        soon(
                memory,
                memory.busy,
                vm.id,
                () -> {
                    if (host.folder(vm.id) == folder) {
                        act(memory, action, state, vm, wanted, holder);
                    }
                });
    }

    private void act(
            Memory memory,
            FolderPlan.Action action,
            ClusterState state,
            SimVm vm,
            boolean wanted,
            SimVm.@Nullable Runner holder) {
        long epoch = Objects.requireNonNull(state.vms().get(vm.id)).epoch();
        Failovers.Entry entry = state.failovers().entry(vm.id);
        Place place = new Place(epoch, Place.State.HERE, null);
        world.count(action.name());
        if (entry.pending() != null
                && action != FolderPlan.Action.KILL
                && action != FolderPlan.Action.NONE
                && world.mishap(10)) {
            commit(new FailoverChange.DeclineFailover(vm.id, epoch, "Ceph is down"));
            return;
        }
        if (host.readOnly && WRITING.contains(action)) {
            if (entry.pending() != null) {
                commit(new FailoverChange.DeclineFailover(vm.id, epoch, "the disk is read-only"));
            }
            return;
        }
        switch (action) {
            case NONE -> {}
            case VERIFY -> memory.checkpoints.verify(folder(vm));
            case REPORT_DAMAGE -> {
                Damage damage = damage(memory, vm);
                world.count(String.valueOf(damage));
                commit(
                        damage == Damage.MISSING && world.fault == Fault.ABSENCE_IS_REMOVAL
                                ? new VmChange.RemoveVm(vm.id, name, epoch)
                                : new FailoverChange.ReportDamage(vm.id, epoch, damage));
            }
            case REPORT ->
                    commit(new FailoverChange.SetWanted(vm.id, epoch, entry.reports(), wanted));
            case START -> host.start(folder(vm));
            case KILL -> folder(vm).end();
            case SET_ASIDE -> host.setAside(folder(vm));
            case DISCARD -> throw new AssertionError("a simulated restore is atomic");
            case DECLINE -> commit(new FailoverChange.DeclineFailover(vm.id, epoch, null));
            case RESTORE -> {
                SimCheckpoints.Copy copy = memory.checkpoints.fence(vm, epoch);
                SimHost.Folder restored = host.create(vm, place);
                restored.data = copy.data();
                restored.lineage = copy.lineage();
            }
            case ADOPT -> {
                folder(vm).end();
                folder(vm).place = place;
            }
            case COMPLETE -> {
                if (holder != null && latest().failovers().isAssigned(vm.id, epoch)) {
                    vm.breakLock(holder);
                }
                folder(vm).wanted = entry.wanted();
                commit(new FailoverChange.CompleteFailover(vm.id, epoch));
            }
        }
    }

    private SimHost.Folder folder(SimVm vm) {
        return Objects.requireNonNull(host.folder(vm.id));
    }

    // ---- other nodes, and Raft

    /** Returns another daemon's reconciler. */
    TestReconciler reach(String other) {
        SimNode node = world.node(other);
        if (!world.answers(this, node)) {
            throw unavailable();
        }
        return Objects.requireNonNull(node.daemon).reconciler;
    }

    private static CommandException unavailable() {
        return new CommandException(ErrorCode.UNAVAILABLE, "no answer.");
    }

    void learn(ClusterState state) {
        seen = seen.of(state);
    }

    @Override
    public ClusterState current() {
        return seen.state();
    }

    @Override
    public ClusterState latest() {
        if (!world.reachesLeader(this)) {
            throw unavailable();
        }
        learn(world.state);
        return current();
    }

    /** A commit that fails may land much later. */
    @Override
    public ClusterState commit(Change change) {
        latest();
        if (world.mishap(change instanceof FailoverChange.RevokeLeases ? 30 : 8)) {
            world.after(world.between(0, 15 * SimWorld.SECOND), () -> world.apply(change));
            throw unavailable();
        }
        learn(world.apply(change));
        return current();
    }

    @Override
    public ClusterState await(long index, Duration timeout) {
        return current();
    }
}
