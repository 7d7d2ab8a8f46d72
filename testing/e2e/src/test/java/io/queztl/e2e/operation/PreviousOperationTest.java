package io.queztl.e2e.operation;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.operation.BackupSteps.Recover;
import io.queztl.e2e.operation.BackupSteps.Verify;
import io.queztl.e2e.operation.Faults.HostOff;
import io.queztl.e2e.operation.Faults.Mend;
import io.queztl.e2e.operation.ScheduleSteps.Await;
import io.queztl.e2e.operation.ScheduleSteps.Schedule;
import io.queztl.e2e.operation.VmSteps.Create;
import io.queztl.e2e.operation.VmSteps.Migrate;
import io.queztl.e2e.operation.VmSteps.Write;
import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.PreviousRelease;
import io.queztl.testkit.LongTest;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Operates a cluster in which one node has the previous release. */
@LongTest
class PreviousOperationTest {
    /** Node 1 has the previous release, and the schedules are set on the others. */
    @Test
    void schedules_followTheirVmsThroughAMixedCluster() throws Exception {
        Site.require();
        Keep keep = new Keep(2, 0);
        List<Map.Entry<Integer, Step>> steps =
                List.of(
                        Map.entry(1, new Create("db", Vm.Kind.TINY, true, "", false)),
                        Map.entry(2, new Create("web", Vm.Kind.TINY, false, "", false)),
                        Map.entry(2, new Schedule("db", Place.NEAR, 5, keep, false)),
                        Map.entry(3, new Schedule(Promise.ALL, Place.FAR, 5, keep, false)),
                        Map.entry(3, new Await()),
                        Map.entry(2, new Write("db")),
                        Map.entry(2, new Migrate("db", 3)),
                        Map.entry(2, new Migrate("web", 1)),
                        Map.entry(2, new Await()),
                        Map.entry(2, new HostOff()),
                        Map.entry(3, new Await()),
                        Map.entry(3, new Mend()),
                        Map.entry(2, new Verify(Place.FAR)),
                        Map.entry(2, new Recover(Place.FAR, true, false)),
                        Map.entry(2, new Await()));

        Launcher previous = previous();
        Search search = Search.ofCheckout();
        Outcome outcome =
                Driver.run(
                        Scenario.of(3, steps),
                        host -> host == 1 ? previous : search.launcher(),
                        search.patience(),
                        _ -> true);
        outcome.performed()
                .forEach((action, result) -> System.out.println(action + " -> " + result));
        assertThat(outcome.findings().values())
                .as(outcome.logs())
                .extracting(Outcome.Finding::violation)
                .isEmpty();
        assertThat(outcome.performed()).hasSameSizeAs(steps);
    }

    @Test
    void previousRelease_confusesVmsAndSchedules_whichTheModelFinds() throws Exception {
        Site.require();
        Launcher previous = previous();
        Outcome outcome =
                Driver.run(
                        OperationTest.REUSED_NAME,
                        _ -> previous,
                        Search.ofCheckout().patience(),
                        _ -> false);
        assertThat(outcome.findings())
                .containsKeys(
                        Rule.WRONG_VM, Rule.SCHEDULE_LOST, Rule.BACKUP_LOST, Rule.RESTORED_RUNNING);
    }

    @Test
    void previousRelease_losesFlushedDataInAFailover_whichTheModelFinds() throws Exception {
        Site.require();
        Launcher previous = previous();
        Outcome outcome =
                Driver.run(
                        OperationTest.LOST_HOST,
                        _ -> previous,
                        Search.ofCheckout().patience(),
                        _ -> false);
        assertThat(outcome.findings()).containsOnlyKeys(Rule.DATA_LOST);
    }

    private static Launcher previous() throws Exception {
        Path checkout = PreviousRelease.checkout();
        return new Launcher(checkout.resolve("queztl"), checkout + "/target/test-aot");
    }
}
