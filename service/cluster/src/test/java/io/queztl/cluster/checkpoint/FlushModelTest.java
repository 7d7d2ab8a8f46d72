package io.queztl.cluster.checkpoint;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.api.control.Mirroring.Position;
import io.queztl.api.control.Mirroring.Status;
import io.queztl.api.spec.PlacementSpec;
import io.queztl.api.spec.Restart;
import io.queztl.cluster.checkpoint.CheckpointRecovery.Fenced;
import io.queztl.cluster.state.Change;
import io.queztl.cluster.state.CheckpointChange;
import io.queztl.cluster.state.CheckpointHolders.Holders;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.FailoverChange;
import io.queztl.cluster.state.Member;
import io.queztl.cluster.state.Quorum;
import io.queztl.cluster.state.TestRecords;
import io.queztl.store.checkpoint.Checkpoint;
import io.queztl.store.journal.WriteLog;
import io.queztl.store.vm.VmMetadata;
import io.queztl.testkit.random.Seeds;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/**
 * The real log, journals, quorum plan, changes and choice of a failover, in a random order: with
 * power cuts, full and slow holders, late commits, new holders, restarts and migrations. A failover
 * that claims to lose nothing must find a state that the disk has had, with every completed flush.
 */
class FlushModelTest {
    private static final String VM = "id";
    private static final int RUNS = Integer.getInteger("queztl.test.runs", 60);
    private static final int STEPS = 3000;
    private static final int BLOCKS = 6;
    private static final VmMetadata METADATA = VmMetadata.now(Restart.NO);

    private final Random seeds = new Random(Seeds.seed("FlushModelTest"));
    private long flushes;
    private long checks;

    @Test
    void noCompletedFlushIsLost_andFlushesCompleteOnceTheFaultsEnd() throws IOException {
        for (int run = 0; run < RUNS; run++) {
            World world = new World(new Random(seeds.nextLong()));
            for (int step = 0; step < STEPS; step++) {
                world.step();
            }
            world.settle();
        }
        assertThat(flushes).isGreaterThan(20L * RUNS);
        assertThat(checks).isGreaterThan(20L * RUNS);
    }

    private record Flush(long number, List<Integer> disk) {}

    private final class World {
        private final Random random;
        private final Map<String, ModelHolder> holders = new TreeMap<>();
        private final List<Change> commits = new ArrayList<>();
        private final List<Flush> waiting = new ArrayList<>();
        private final Set<List<Integer>> history = new HashSet<>();
        private ClusterState state;
        private List<Integer> disk = new ArrayList<>(Collections.nCopies(BLOCKS, 0));
        private List<Integer> flushed = List.copyOf(disk);
        private QuorumPlan plan = new QuorumPlan(Set.of("b", "c"), Set.of(), false);
        private WriteLog log;
        private String writer = "first";
        private int counter;

        World(Random random) throws IOException {
            this.random = random;
            for (String name : List.of("b", "c", "d")) {
                holders.put(name, new ModelHolder(name, random));
            }
            state =
                    ClusterState.EMPTY
                            .withMember("a", new Member("a", NodeAddress.parse("a"), "a", false))
                            .withVm(
                                    VM,
                                    TestRecords.vm(VM, "db", "a")
                                            .withPlacement(
                                                    PlacementSpec.DEFAULT.withHa(
                                                            PlacementSpec.Ha.ON)));
            history.add(flushed);
            log = newLog(random.nextInt(4) == 0);
        }

        private WriteLog newLog(boolean alone) {
            return new WriteLog(stream(), 100 + random.nextInt(600), alone);
        }

        private String stream() {
            return new UUID(0, ++counter).toString();
        }

        private long epoch() {
            return requireNonNull(state.vms().get(VM)).epoch();
        }

        private @Nullable Quorum quorum() {
            return state.checkpoints().quorum(VM);
        }

        private void apply(Change change) {
            state = change.apply(state).at(state.index() + 1);
        }

        void step() throws IOException {
            ModelHolder holder = List.copyOf(holders.values()).get(random.nextInt(holders.size()));
            int choice = random.nextInt(1000);
            if (choice < 150) {
                write();
            } else if (choice < 220) {
                waiting.add(new Flush(log.request(), List.copyOf(disk)));
            } else if (choice < 620) {
                pump(holder);
            } else if (choice < 720) {
                keep();
            } else if (choice < 780) {
                land();
            } else if (choice < 840) {
                checkpoint(holder);
            } else if (choice < 860) {
                list();
            } else if (choice < 970) {
                List<Integer> _ = failOver();
            } else {
                fault(holder);
            }
            complete();
        }

        private void write() {
            int block = random.nextInt(BLOCKS);
            disk.set(block, ++counter);
            history.add(List.copyOf(disk));
            log.append(ModelHolder.change(block, counter));
        }

        private void complete() {
            while (!waiting.isEmpty() && log.acknowledge(waiting.getFirst().number())) {
                flushed = waiting.removeFirst().disk();
                flushes++;
            }
        }

        private void pump(ModelHolder holder) {
            if (quorum() instanceof Quorum quorum
                    && writer.equals(quorum.writer())
                    && state.checkpoints().of(VM).all().contains(holder.name)) {
                holder.pump(log, epoch());
            }
        }

        /** As a {@link QuorumKeeper}, whose commits may land at any later time. */
        private void keep() {
            Quorum quorum = quorum();
            Status status = log.status(writer, true);
            QuorumPlan.Next next = QuorumPlan.first(quorum, status);
            if (quorum != null && writer.equals(quorum.writer())) {
                log.follow(state.checkpoints().of(VM).all());
                log.count(plan.counted(quorum, status));
                next = plan.next(quorum, log.status(writer, true));
            }
            if (next != null) {
                commits.add(
                        new CheckpointChange.SetQuorum(
                                VM,
                                "a",
                                epoch(),
                                quorum == null ? 0 : quorum.generation(),
                                writer,
                                next.nodes(),
                                next.alone()));
            }
        }

        private void land() {
            if (!commits.isEmpty()) {
                Change change = commits.remove(random.nextInt(commits.size()));
                long before = quorum() instanceof Quorum quorum ? quorum.generation() : 0;
                apply(change);
                if (quorum() instanceof Quorum quorum && quorum.generation() != before) {
                    // Most of the others are void now; some stay, to prove that.
                    commits.removeIf(_ -> random.nextInt(4) > 0);
                }
            }
        }

        private void list() throws IOException {
            apply(
                    new CheckpointChange.SetHolders(
                            VM, "a", epoch(), new Holders(List.copyOf(plan.wanted()), List.of())));
            for (ModelHolder each : holders.values()) {
                if (!state.checkpoints().of(VM).all().contains(each.name)) {
                    each.delete();
                    log.follow(state.checkpoints().of(VM).all());
                }
            }
        }

        private void checkpoint(ModelHolder holder) {
            if (holder.arriving != null) {
                holder.commit();
            } else if (state.checkpoints().of(VM).all().contains(holder.name)) {
                holder.arriving =
                        new ModelHolder.Copy(
                                new Checkpoint(
                                        "db",
                                        epoch(),
                                        ++counter,
                                        Instant.EPOCH,
                                        METADATA,
                                        "{}",
                                        false,
                                        Map.of(),
                                        List.of(),
                                        null,
                                        new Checkpoint.Mark(log.position(), Map.of())),
                                List.copyOf(disk));
            }
        }

        private Set<String> some(int oneIn) {
            Set<String> names = new HashSet<>(holders.keySet());
            holders.keySet().stream()
                    .filter(_ -> random.nextInt(oneIn) == 0)
                    .forEach(names::remove);
            return names;
        }

        private void fault(ModelHolder holder) throws IOException {
            switch (random.nextInt(14)) {
                case 0, 1 -> holder.disconnect();
                case 2, 3 -> holder.cutPower();
                case 4 -> holder.files.full = random.nextInt(3) == 0;
                case 5, 6, 7, 8 -> plan = new QuorumPlan(some(3), some(2), random.nextInt(8) == 0);
                case 9 -> log.restart(stream());
                case 10 -> replaceProcess();
                case 11 -> {
                    if (waiting.isEmpty()) {
                        Position end = log.position();
                        replaceProcess();
                        log.resume(end);
                    }
                }
                case 12 -> holder.arriving = null;
                default -> {
                    if (failOver() instanceof List<Integer> restored) {
                        takeOver(restored);
                    }
                }
            }
        }

        private void replaceProcess() {
            holders.values().forEach(ModelHolder::disconnect);
            waiting.clear();
            log = newLog(false);
            writer = stream();
        }

        private void takeOver(List<Integer> restored) {
            apply(new FailoverChange.OrderFailover(VM, epoch(), true));
            apply(new FailoverChange.AssignFailover(VM, epoch(), "a", "test"));
            apply(new FailoverChange.CompleteFailover(VM, epoch()));
            for (ModelHolder each : holders.values()) {
                each.journal.fence(epoch());
                each.arriving = null;
            }
            disk = restored;
            replaceProcess();
        }

        /** Returns the disk that some holders would restore; null if they cannot promise it. */
        private @Nullable List<Integer> failOver() throws IOException {
            Map<String, CheckpointPeer.Held> answers = new TreeMap<>();
            for (String name : some(5)) {
                ModelHolder holder = requireNonNull(holders.get(name));
                if (holder.copy instanceof ModelHolder.Copy copy) {
                    answers.put(
                            name,
                            new CheckpointPeer.Held(
                                    copy.checkpoint(), Instant.EPOCH, holder.journal.reach()));
                }
            }
            if (answers.isEmpty()) {
                return null;
            }
            Fenced fenced = Recovery.choose(answers, state.checkpoints().holders(VM), quorum());
            List<Integer> restored = null;
            for (String name :
                    Stream.concat(fenced.newest().stream(), fenced.older().stream()).toList()) {
                restored = requireNonNull(holders.get(name)).restore();
                assertThat(history.contains(restored)).as("%s is a past state", restored).isTrue();
                for (int block = 0; fenced.lossless() && block < BLOCKS; block++) {
                    if (restored.get(block) < flushed.get(block)) {
                        throw new AssertionError(
                                "%s restores %s after a flush of %s, with %s"
                                        .formatted(name, restored, flushed, quorum()));
                    }
                }
            }
            checks += fenced.lossless() ? 1 : 0;
            return fenced.lossless() ? restored : null;
        }

        /** One holder is enough for flushes, and then for a failover, although another is dead. */
        void settle() throws IOException {
            ModelHolder alive = requireNonNull(holders.get("b"));
            holders.values().forEach(ModelHolder::disconnect);
            alive.files.full = false;
            plan = new QuorumPlan(Set.of("b", "c"), Set.of("c", "d"), false);
            list();
            write();
            waiting.add(new Flush(log.request(), List.copyOf(disk)));
            for (int round = 0; round < 100; round++) {
                keep();
                while (!commits.isEmpty()) {
                    land();
                }
                pump(alive);
                checkpoint(alive);
                complete();
            }
            assertThat(waiting).isEmpty();
            assertThat(requireNonNull(quorum()).shortfall("b"::equals)).isNull();
            assertThat(alive.restore()).isEqualTo(disk);
        }
    }
}
