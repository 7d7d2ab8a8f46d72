package io.queztl.cluster.migration;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.state.Change;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.ClusterStore;
import io.queztl.cluster.state.MemoryStore;
import io.queztl.cluster.state.VmRecord;
import io.queztl.store.vm.Place;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/**
 * Real reconcilers on three nodes, while migrations advance step by step and daemons, runners and
 * connections fail at random. Daemons see outdated states, and commits that fail may land later.
 */
final class ReconcilerSimulationTest {
    private static final String VM = TestStates.VM;

    @Test
    void randomFailures_leaveOneCopyWithEveryWrite() throws Exception {
        long first = Long.getLong("queztl.test.seed", 1);
        int moved = 0;
        int undecided = 0;
        for (long seed = first;
                seed < first + Integer.getInteger("queztl.test.seeds", 400);
                seed++) {
            World world = new World(seed);
            try {
                world.run();
            } catch (AssertionError e) {
                throw new AssertionError("seed " + seed, e);
            }
            moved += world.moved;
            undecided += world.undecided;
        }
        System.out.printf("seeds from %d: %d hand-overs, %d undecided%n", first, moved, undecided);
        assertThat(moved).isGreaterThan(100);
        assertThat(undecided).isGreaterThan(10);
    }

    private static CommandException unavailable() {
        return new CommandException(ErrorCode.UNAVAILABLE, "no answer.");
    }

    private static final class World {
        final Random random;
        final MemoryStore raft = TestStates.store();
        final Map<String, Daemon> daemons = new TreeMap<>();
        final List<Change> lateCommits = new ArrayList<>();
        final List<Migration> streams = new ArrayList<>();
        boolean healed;
        int writes;
        int migrations;
        int moved;
        int undecided;

        World(long seed) {
            random = new Random(seed);
            TestStates.NODES.forEach(name -> daemons.put(name, new Daemon(this, name)));
            daemon("a").node.place = Place.FIRST;
        }

        Daemon daemon(String name) {
            return Objects.requireNonNull(daemons.get(name));
        }

        void run() throws Exception {
            for (int i = 0; i < 1500; i++) {
                try {
                    step(daemon(TestStates.NODES.get(random.nextInt(3))));
                } catch (CommandException e) {
                    // The step's caller receives the error.
                }
                assertThat(daemons.values())
                        .filteredOn(each -> each.node.owns())
                        .hasSizeLessThan(2);
            }
            healed = true;
            for (Daemon daemon : daemons.values()) {
                daemon.cut = false;
                daemon.restart();
            }
            for (int i = 0; i < 8; i++) {
                List.copyOf(streams).forEach(this::advance);
                for (Daemon daemon : daemons.values()) {
                    daemon.reconciler.pass(raft.current(), _ -> false, _ -> {});
                }
            }
            VmRecord record = TestStates.record(raft.current());
            assertThat(record.migration()).isNull();
            for (Daemon daemon : daemons.values()) {
                assertThat(daemon.node.state())
                        .isEqualTo(
                                record.node().equals(daemon.node.name) ? Place.State.HERE : null);
            }
            assertThat(daemon(record.node()).node.writes).isEqualTo(writes);
        }

        void step(Daemon daemon) throws Exception {
            int choice = random.nextInt(100);
            if (choice < 35) {
                daemon.coordinate();
            } else if (choice < 55 && !streams.isEmpty()) {
                advance(streams.get(random.nextInt(streams.size())));
            } else if (choice < 70 && daemon.up) {
                daemon.reconciler.pass(daemon.current(), _ -> daemon.migration != null, _ -> {});
            } else if (choice < 85) {
                runGuest(daemon.node);
            } else if (choice < 92) {
                daemon.cut = false;
                if (!daemon.up) {
                    daemon.restart();
                }
            } else {
                fail(daemon);
            }
        }

        void runGuest(SimulatedNode node) {
            if (node.owns()) {
                assertThat(node.writes).as("the writes on " + node.name).isEqualTo(writes);
                node.runner =
                        node.runner == SimulatedNode.Runner.NONE
                                ? SimulatedNode.Runner.RUNNING
                                : node.runner;
                node.writes = ++writes;
            }
        }

        void fail(Daemon daemon) throws Exception {
            Migration recorded = Migration.of(TestStates.record(raft.current()));
            switch (random.nextInt(6)) {
                case 0 -> daemon.up = false;
                case 1 -> daemon.cut = true;
                case 2 -> daemon.node.runner = SimulatedNode.Runner.NONE;
                case 3 -> {
                    if (recorded != null) {
                        daemon.reach(recorded.target()).reconciler.concludeAsTarget(recorded);
                    }
                }
                case 4 -> {
                    if (recorded != null) {
                        daemon(recorded.source()).node.cancel(VM, recorded.id());
                    }
                }
                default -> {
                    if (!lateCommits.isEmpty()) {
                        raft.commit(lateCommits.remove(random.nextInt(lateCommits.size())));
                    }
                }
            }
        }

        /** One step of the two runners. "Go" may reach the target after the source has given up. */
        void advance(Migration migration) {
            SimulatedNode source = daemon(migration.source()).node;
            SimulatedNode target = daemon(migration.target()).node;
            boolean linked = !daemon(source.name).cut && !daemon(target.name).cut;
            boolean waits =
                    target.runner == SimulatedNode.Runner.WAITING
                            && migration.hasSet(target.place, Place.State.ARRIVING);
            boolean ours = migration.hasSet(source.place, Place.State.LEAVING);
            if (ours && source.runner == SimulatedNode.Runner.SENDING) {
                if (linked && waits) {
                    target.writes = source.writes;
                    target.go = migration.id();
                    source.runner = SimulatedNode.Runner.SWITCHING;
                } else {
                    source.resume();
                }
            } else if (waits && migration.id().equals(target.go) && random.nextInt(4) > 0) {
                boolean ran = target.verdicts.computeIfAbsent(migration.id(), _ -> true);
                target.runner = ran ? SimulatedNode.Runner.RUNNING : SimulatedNode.Runner.NONE;
                moved++;
            } else if (ours && source.runner == SimulatedNode.Runner.SWITCHING) {
                if (linked && target.verdicts.getOrDefault(migration.id(), false)) {
                    source.release();
                } else {
                    source.runner = SimulatedNode.Runner.UNDECIDED;
                    undecided++;
                }
            } else if (!waits) {
                streams.remove(migration);
            }
        }
    }

    /** A node's daemon, and its connection to Raft. */
    private static final class Daemon implements ClusterStore {
        final World world;
        final SimulatedNode node;
        Reconciler reconciler;
        ClusterState seen;
        boolean up = true;
        boolean cut;
        @Nullable Migration migration;
        int step;

        Daemon(World world, String name) {
            this.world = world;
            node = new SimulatedNode(name);
            seen = world.raft.current();
            reconciler = newReconciler();
        }

        Reconciler newReconciler() {
            return new Reconciler(
                    node.name,
                    this,
                    node,
                    each -> reach(each.target()).reconciler.concludeAsTarget(each));
        }

        void restart() {
            up = true;
            migration = null;
            reconciler = newReconciler();
        }

        Daemon reach(String name) {
            Daemon other = world.daemon(name);
            if (cut || other.cut || !other.up) {
                throw unavailable();
            }
            return other;
        }

        /** The next step of a {@link Coordinator}; after a failure, the reconciler takes over. */
        void coordinate() throws Exception {
            Migration current = migration;
            migration = null;
            if (!up) {
                return;
            }
            if (current == null) {
                begin();
                return;
            }
            Daemon target = reach(current.target());
            switch (step++) {
                case 0 ->
                        target.reconciler.asTarget(
                                current,
                                () ->
                                        target.node.place =
                                                new Place(
                                                        current.epoch(),
                                                        Place.State.ARRIVING,
                                                        current.id()));
                case 1 ->
                        target.reconciler.asTarget(
                                current, () -> target.node.runner = SimulatedNode.Runner.WAITING);
                case 2 -> {
                    if (node.runner != SimulatedNode.Runner.RUNNING) {
                        return;
                    }
                    node.place = new Place(current.epoch(), Place.State.LEAVING, current.id());
                    node.runner = SimulatedNode.Runner.SENDING;
                    world.streams.add(current);
                }
                default -> {
                    if (!node.isSending(VM, current.id())) {
                        reconciler.concludeAsSource(current);
                        reconciler.follow(VM);
                        return;
                    }
                }
            }
            migration = current;
        }

        private void begin() throws Exception {
            Daemon target = reach(TestStates.NODES.get(world.random.nextInt(3)));
            if (node.state() != Place.State.HERE
                    || !target.reconciler.follow(VM)
                    || target.node.place != null) {
                return;
            }
            long epoch = TestStates.record(latest()).epoch() + 1;
            Migration next =
                    new Migration("m" + world.migrations++, VM, node.name, target.node.name, epoch);
            commit(next.begin());
            migration = next;
            step = 0;
        }

        @Override
        public ClusterState current() {
            if (!cut && world.random.nextBoolean()) {
                seen = world.raft.current();
            }
            return seen;
        }

        @Override
        public ClusterState latest() {
            if (cut) {
                throw unavailable();
            }
            seen = world.raft.current();
            return seen;
        }

        @Override
        public ClusterState commit(Change change) {
            if (cut || !world.healed && world.random.nextInt(8) == 0) {
                world.lateCommits.add(change);
                throw unavailable();
            }
            seen = world.raft.commit(change);
            return seen;
        }

        @Override
        public ClusterState await(long index, Duration timeout) {
            return current();
        }
    }
}
