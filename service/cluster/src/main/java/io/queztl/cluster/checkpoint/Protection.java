package io.queztl.cluster.checkpoint;

import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.CheckpointHolders.Holders;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Member;
import io.queztl.cluster.state.Setting;
import io.queztl.cluster.state.VmRecord;
import io.queztl.guests.identity.StoredIdentity;
import io.queztl.store.checkpoint.Checkpoint;
import io.queztl.store.checkpoint.CheckpointStatus;
import io.queztl.store.vm.Place;
import io.queztl.store.vm.StoredVm;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Protects one VM of this node: runs a {@link Feed} for each holder, keeps the list of holders in
 * the cluster's state, and records for {@code ps} how old the checkpoint is.
 */
final class Protection implements Feed.Listener, AutoCloseable {
    /** How many intervals a holder may be behind the other, and still restore the VM. */
    private static final int LAG_INTERVALS = 2;

    /** After how many intervals of failures a holder is replaced. */
    private static final int FAILING_INTERVALS = 4;

    /** How long a replaced holder is avoided. */
    private static final Duration AVOIDED = Duration.ofMinutes(10);

    /** A shorter failure, as while the VM starts, is not reported. */
    private static final Duration PASSING = Duration.ofSeconds(3);

    private final Cluster cluster;
    private final Ancestry ancestry;
    private final StoredVm vm;
    private final Instant started = Instant.now();

    // guarded by this
    private final Map<String, Feed> feeds = new HashMap<>();
    private final Map<String, Instant> confirmed = new HashMap<>();
    private final Map<String, Trouble> troubles = new TreeMap<>();
    private long sequence;
    private @Nullable Object phase;
    private Instant phaseBegan = started;
    private boolean hasDiskData = true;
    private @Nullable CheckpointStatus published;

    /** Null unless its flushes are to wait for the holders. */
    private @Nullable QuorumKeeper keeper;

    /** Failures in a row; the times are those of {@link System#nanoTime}. */
    private record Trouble(String problem, boolean ofHolder, long first, long last) {
        boolean outlasts(Duration time) {
            return last - first >= time.toNanos();
        }
    }

    Protection(Cluster cluster, Ancestry ancestry, StoredVm vm) {
        this.cluster = cluster;
        this.ancestry = ancestry;
        this.vm = vm;
        // What the holders had before the daemon's restart is still there.
        if (CheckpointStatus.read(vm) instanceof CheckpointStatus last
                && last.taken() instanceof Instant taken) {
            last.nodes().forEach(node -> confirmed.put(node, taken));
        }
    }

    static Duration interval(ClusterState state) {
        return Duration.ofSeconds((long) state.settings().number(Setting.CHECKPOINT_INTERVAL));
    }

    /** Returns the folder of a VM that this node has to protect; otherwise null. */
    static @Nullable StoredVm ownFolder(Cluster cluster, ClusterState state, VmRecord record) {
        if (!record.node().equals(cluster.self())
                || !record.placement().failsOver()
                || state.failovers().isPending(record.id())) {
            return null;
        }
        StoredVm vm =
                new StoredVm(record.id(), record.name(), cluster.local().store().path(record.id()));
        if (!vm.exists()) {
            return null;
        }
        Place place = vm.place();
        return place.hidden() || place.epoch() < state.failovers().since(record.id()) ? null : vm;
    }

    /** Follows the state, and returns the holders that it should list. */
    synchronized Holders step(ClusterState state) {
        Holders listed = state.checkpoints().of(vm.id());
        Set<String> targets = new HashSet<>(listed.all());
        targets.retainAll(state.members().keySet());
        targets.remove(cluster.self());
        for (String node : List.copyOf(feeds.keySet())) {
            if (!targets.contains(node)) {
                Objects.requireNonNull(feeds.remove(node)).close();
            }
        }
        confirmed.keySet().retainAll(targets);
        troubles.values()
                .removeIf(trouble -> System.nanoTime() - trouble.last() > AVOIDED.toNanos());
        if (!vm.running()) {
            feeds.values().forEach(Feed::disconnect);
        }
        // A stop, or a change that the journals lack, is followed by a checkpoint at once.
        long variables = vm.folder().resolve(StoredIdentity.VARIABLES).toFile().lastModified();
        Object now = List.of(vm.running(), interval(state), vm.definitionRevision(), variables);
        if (!now.equals(phase)) {
            phase = now;
            phaseBegan = Instant.now();
            feeds.values().forEach(Feed::wake);
        }
        targets.forEach(node ->
                feeds.computeIfAbsent(node, _ -> new Feed(cluster, ancestry, vm.id(), node, this)));
        boolean synchronous =
                state.vms().get(vm.id()) instanceof VmRecord record
                        && record.placement().isSynchronous();
        if (synchronous && keeper == null) {
            keeper = new QuorumKeeper(cluster, vm.id(), this::checkpointNow);
        } else if (!synchronous && keeper != null) {
            keeper.close();
            keeper = null;
        }
        publish();
        Duration interval = cluster.scaled(interval(state));
        // A drained node is better than flushes that wait.
        boolean needsAny =
                synchronous
                        && others(state).noneMatch(member -> !member.drained() && isUsable(member));
        List<HolderPlan.Candidate> others =
                others(state).map(member -> candidate(member, interval, needsAny)).toList();
        Holders next =
                HolderPlan.next(
                        vm.id(),
                        cluster.self(),
                        listed,
                        others,
                        started,
                        interval.multipliedBy(LAG_INTERVALS));
        if (keeper != null) {
            String target =
                    state.vms().get(vm.id()) instanceof VmRecord record
                                    && record.migration() instanceof VmRecord.Migration migration
                            ? migration.target()
                            : null;
            keeper.follow(new QuorumKeeper.Wishes(next, mayBeAlone(state), target));
        }
        return next;
    }

    /** With room for three copies, flushes wait for a holder however long that takes. */
    private boolean mayBeAlone(ClusterState state) {
        // A daemon that has just started has not heard from the other node yet.
        boolean settled =
                Duration.between(started, Instant.now()).compareTo(cluster.scaled(PASSING)) > 0;
        return state.members().size() <= HolderPlan.COPIES
                && others(state).allMatch(member -> settled && !isUsable(member));
    }

    private Stream<Member> others(ClusterState state) {
        return state.members().values().stream()
                .filter(member -> !member.name().equals(cluster.self()));
    }

    private boolean isUsable(Member member) {
        return cluster.health().apply(member.name()) != null
                && !isFailing(member, cluster.scaled(PASSING));
    }

    private boolean isFailing(Member member, Duration time) {
        return troubles.get(member.name()) instanceof Trouble trouble
                && trouble.ofHolder()
                && trouble.outlasts(time);
    }

    private synchronized void checkpointNow(String node) {
        if (feeds.get(node) instanceof Feed feed) {
            feed.wake();
        }
    }

    @Override
    public synchronized void rested(String node, long nanos) {
        if (keeper != null && feeds.containsKey(node)) {
            keeper.rested(node, nanos);
        }
    }

    /** Returns what the VM's {@link Failovers.Entry#loss} should be after a {@link #step}. */
    synchronized @Nullable Long loss(ClusterState state) {
        double bound = state.settings().number(Setting.FAILOVER_MAX_LOSS);
        Instant taken = published == null ? null : published.taken();
        if (Double.isInfinite(bound) || taken == null) {
            return null;
        }
        boolean saved =
                !state.failovers().entry(vm.id()).wanted()
                        && !vm.running()
                        && taken.isAfter(phaseBegan);
        return saved || !hasDiskData
                ? 0
                : LossPromise.of(
                        interval(state).toSeconds(),
                        Duration.between(taken, Instant.now()).abs().toSeconds(),
                        (long) bound);
    }

    private HolderPlan.Candidate candidate(Member member, Duration interval, boolean evenDrained) {
        return new HolderPlan.Candidate(
                member.name(),
                cluster.health().apply(member.name()) != null,
                member.drained() && !(evenDrained && isUsable(member)),
                isFailing(member, interval.multipliedBy(FAILING_INTERVALS)),
                confirmed.get(member.name()));
    }

    @Override
    public synchronized long nextSequence() {
        // From the clock, since holders that know no lineages order checkpoints by it.
        sequence = Math.max(sequence + 1, System.currentTimeMillis());
        return sequence;
    }

    @Override
    public synchronized void confirmed(String node, Checkpoint checkpoint) {
        if (feeds.containsKey(node)) {
            confirmed.put(node, checkpoint.taken());
            hasDiskData = checkpoint.hasDiskData();
            troubles.remove(node);
            publish();
        }
    }

    @Override
    public synchronized void failed(String node, String problem, boolean ofHolder) {
        long now = System.nanoTime();
        Trouble last = troubles.get(node);
        String text =
                ofHolder
                        ? "cannot send it to node '%s': %s".formatted(node, problem)
                        : "cannot take it: " + problem;
        troubles.put(
                node,
                new Trouble(
                        text,
                        ofHolder,
                        last == null || last.ofHolder() != ofHolder ? now : last.first(),
                        now));
    }

    /** The age is that of the oldest checkpoint that a failover might use. */
    private void publish() {
        ClusterState state = cluster.store().current();
        QuorumKeeper.Report report = keeper == null ? QuorumKeeper.Report.NONE : keeper.report();
        // Until then, the holders would promise more than a failover keeps.
        List<String> nodes =
                state.checkpoints().holders(vm.id()).stream()
                        .filter(confirmed::containsKey)
                        .filter(_ -> !report.beginning())
                        .toList();
        CheckpointStatus status =
                new CheckpointStatus(
                        nodes.stream()
                                .map(confirmed::get)
                                .min(Comparator.naturalOrder())
                                .orElse(null),
                        nodes,
                        Stream.of(problem(state), report.problem())
                                .filter(Objects::nonNull)
                                .reduce((one, other) -> other + "; " + one)
                                .orElse(null),
                        report.synchronous());
        if (status.equals(published)) {
            return;
        }
        if (status.problem() != null
                && (published == null || !status.problem().equals(published.problem()))) {
            cluster.log()
                    .warn("the checkpoint of VM '%s': %s".formatted(vm.title(), status.problem()));
        }
        published = status;
        try {
            status.write(vm);
        } catch (IOException e) {
            // The VM is being deleted, or the disk is full. The old status only looks older.
            vm.warn(
                    Protection.class,
                    "cannot record the status of its checkpoint",
                    e,
                    "the checkpoint looks older than it is; check the data folder's" + " disk");
        }
    }

    private @Nullable String problem(ClusterState state) {
        if (others(state).allMatch(Member::drained) && feeds.isEmpty()) {
            return "no other node can keep it; add a node, or end a drain";
        }
        return troubles.entrySet().stream()
                .filter(each -> feeds.containsKey(each.getKey()))
                .map(Map.Entry::getValue)
                .filter(trouble -> trouble.outlasts(cluster.scaled(PASSING)))
                .map(Trouble::problem)
                .findFirst()
                .orElse(null);
    }

    @Override
    public synchronized void close() {
        feeds.values().forEach(Feed::close);
        if (keeper != null) {
            keeper.close();
        }
        feeds.clear();
    }
}
