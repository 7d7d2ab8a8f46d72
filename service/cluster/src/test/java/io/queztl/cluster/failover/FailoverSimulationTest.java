package io.queztl.cluster.failover;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.queztl.limits.SecondCase;
import io.queztl.testkit.LongTest;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Random histories of crashes, freezes, partitions, migrations, users' commands, cold starts, and
 * disks that are missing, read-only or restored from a backup. In none may a VM have two processes
 * that may write, lose its record, have newer data replaced without a copy set aside, lose the only
 * folder with some writes, start after a stop, or fail to recover once the trouble is over.
 */
final class FailoverSimulationTest {
    private static final long FIRST_SEED = Long.getLong("queztl.test.seed", 1);

    private static Map<String, Integer> run(int histories) throws Exception {
        Map<String, Integer> counts = new TreeMap<>();
        for (long seed = FIRST_SEED; seed < FIRST_SEED + histories; seed++) {
            SimWorld world = new SimWorld(seed, Fault.NONE);
            try {
                world.run();
            } catch (AssertionError | RuntimeException e) {

                throw new AssertionError(
                        "seed %d, at %d ms".formatted(seed, world.now / SimWorld.MILLI), e);
            }
            world.counts.forEach((what, count) -> counts.merge(what, count, Integer::sum));
        }
        return counts;
    }

    private static void check(int histories) throws Exception {
        Map<String, Integer> counts = run(histories);
        System.out.printf("%d histories from seed %d: %s%n", histories, FIRST_SEED, counts);
        assertThat(counts)
                .containsKeys(
                        "RESTORE",
                        "ADOPT",
                        "DeclineFailover",
                        "ExplainFailover",
                        "EndGrace",
                        "handed over",
                        "undecided",
                        "fenced itself",
                        "write refused",
                        "set aside",
                        "checkpoint set aside",
                        "MISSING",
                        "OUTDATED",
                        "DISK",
                        "waited for a late node",
                        "cut one way",
                        "stopped");
    }

    @Test
    void fewHistories_keepEveryPromise() throws Exception {
        check(100);
    }

    @Test
    @LongTest
    void manyHistories_keepEveryPromise() throws Exception {
        check(Integer.getInteger("queztl.test.histories", 10_000));
    }

    @Test
    void sameSeed_sameHistory() throws Exception {
        assertThat(run(3)).isEqualTo(run(3));
    }

    @Test
    void oneBrokenLinkToTheLeader_causesNoFailover() throws Exception {
        int cuts = 0;
        for (long seed = FIRST_SEED; seed < FIRST_SEED + 20; seed++) {
            SimWorld world = new SimWorld(seed, Fault.NONE);
            world.runWithABrokenLink();
            assertThat(world.counts).as("seed " + seed).doesNotContainKey("RevokeLeases");
            cuts += world.counts.getOrDefault("cut", 0);
        }
        assertThat(cuts).isPositive();
    }

    @ParameterizedTest
    @EnumSource(
            names = {"UNRECORDED_GRACE", "ABSENCE_IS_REMOVAL", "NO_LINEAGE", "FILES_ARE_BELIEVED"})
    @SecondCase
    void plantedFaultThatShowsSoon_isFound(Fault fault) {
        plantedFault_isFound(fault);
    }

    @ParameterizedTest
    @LongTest
    @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "NONE")
    void plantedFault_isFound(Fault fault) {
        Throwable found = null;
        long seed = 0;
        while (found == null && seed < 10_000) {
            found = catchThrowable(new SimWorld(++seed, fault)::run);
        }
        System.out.printf("%s: seed %d: %s%n", fault, seed, found);
        assertThat(found).isInstanceOf(AssertionError.class).hasMessageStartingWith(fault.symptom);
    }
}
