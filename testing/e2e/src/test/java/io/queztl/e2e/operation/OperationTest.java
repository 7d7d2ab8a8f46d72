package io.queztl.e2e.operation;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.AtOnce;
import io.queztl.e2e.support.WhenChanged;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Soak;
import io.queztl.testkit.random.Seeds;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Operates Queztl at random; docs/inside/operation.md describes the method and the properties. */
class OperationTest {
    /** A VM with a snapshot, a backup and two schedules passes its name on. */
    static final Scenario REUSED_NAME =
            Scenario.of(
                    1,
                    Stream.of(
                                    new VmSteps.Create("db", Vm.Kind.TINY, false, "", false),
                                    new VmSteps.Start("db"),
                                    new VmSteps.Snapshot("db"),
                                    new BackupSteps.BackUp("db", Place.NEAR, false),
                                    new ScheduleSteps.Schedule(
                                            "db", Place.NEAR, 3600, new Keep(24, 0), false),
                                    new ScheduleSteps.Await(),
                                    new ScheduleSteps.Schedule(
                                            "db", Place.NEAR, 7200, new Keep(1, 0), false),
                                    new VmSteps.Rename("db", "old"),
                                    new VmSteps.Create("db", Vm.Kind.TINY, false, "", false),
                                    new ScheduleSteps.Await(),
                                    new BackupSteps.BackUp("db", Place.NEAR, false),
                                    new VmSteps.RollBack("db"),
                                    new VmSteps.RollBack("old"),
                                    new BackupSteps.BackUp("old", Place.NEAR, false),
                                    new BackupSteps.Recover(Place.NEAR, true, true))
                            .map(step -> Map.<Integer, Step>entry(1, step))
                            .toList());

    /** A guest flushes between two checkpoints, and its host loses power. */
    static final Scenario LOST_HOST =
            Scenario.of(
                    3,
                    Stream.of(
                                    new VmSteps.Create("db", Vm.Kind.DURABLE, true, "", false),
                                    new VmSteps.Start("db"),
                                    new FailoverSteps.AwaitCheckpoint("db"),
                                    new FailoverSteps.Flush("db"),
                                    new FailoverSteps.LoseHost("db", true),
                                    new Faults.Mend())
                            .map(step -> Map.<Integer, Step>entry(1, step))
                            .toList());

    @BeforeAll
    static void requireSite() {
        Site.require();
    }

    /**
     * A folder with power cuts, a cluster that loses hosts, and restic that hangs. They mostly
     * wait, and each has a site of its own, so they run at the same time.
     */
    @Test
    @WhenChanged({
        "api.task",
        "cluster.backup",
        "cluster.failover",
        "cluster.replica",
        "node",
        "store.backup",
        "store.snapshot",
        "store.vm"
    })
    void fixedSeeds_breakNoPromise() throws Exception {
        long[] seeds = {129, 132, 163};
        Search search = Search.ofCheckout();
        AtOnce.run(
                seeds.length,
                seeds.length,
                index ->
                        assertThat(search.check(seeds[index]).performed())
                                .as("the steps of seed %d", seeds[index])
                                .hasSizeGreaterThan(20));
    }

    @Test
    void reusedName_takesNothingOfItsFormerVm() throws Exception {
        assertNoViolation(REUSED_NAME);
    }

    @Test
    @LongTest
    void lostHost_takesNoFlushedData() throws Exception {
        assertThat(assertNoViolation(LOST_HOST).performed().values())
                .as("an acknowledged flush")
                .anyMatch(result -> result.matches("ok; v\\d+ = \\d+.*"));
    }

    private static Outcome assertNoViolation(Scenario scenario) throws Exception {
        Search search = Search.ofCheckout();
        Outcome outcome =
                Driver.run(scenario, _ -> search.launcher(), search.patience(), _ -> true);
        assertThat(outcome.findings()).as(outcome.logs()).isEmpty();
        assertThat(outcome.performed()).hasSameSizeAs(scenario.actions());
        return outcome;
    }

    /** Runs one seed after another. */
    @Test
    @Soak
    @Timeout(value = 24, unit = TimeUnit.HOURS)
    void newSeeds_breakNoPromise() throws Exception {
        Search search = Search.ofCheckout();
        long first = Seeds.seed("OperationTest");
        long minutes =
                Long.getLong(
                        "queztl.operation.minutes", Long.getLong("queztl.seed") == null ? 240 : 0);
        Instant end = Instant.now().plus(Duration.ofMinutes(minutes));
        long seed = first;
        long steps = 0;
        do {
            steps += search.check(seed++).performed().size();
        } while (Instant.now().isBefore(end));
        System.out.printf("seeds %d to %d: %d steps, and no violation%n", first, seed - 1, steps);
        assertThat(steps).isPositive();
    }
}
