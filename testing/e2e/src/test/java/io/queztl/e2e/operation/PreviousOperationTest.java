package io.queztl.e2e.operation;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.access.Role;
import io.queztl.e2e.operation.BackupSteps.Recover;
import io.queztl.e2e.operation.BackupSteps.Restore;
import io.queztl.e2e.operation.BackupSteps.Verify;
import io.queztl.e2e.operation.Faults.BadRead;
import io.queztl.e2e.operation.Faults.HostOff;
import io.queztl.e2e.operation.Faults.Mend;
import io.queztl.e2e.operation.Faults.Unmount;
import io.queztl.e2e.operation.Faults.WrongClock;
import io.queztl.e2e.operation.ScheduleSteps.Await;
import io.queztl.e2e.operation.ScheduleSteps.Schedule;
import io.queztl.e2e.operation.VmSteps.Create;
import io.queztl.e2e.operation.VmSteps.Migrate;
import io.queztl.e2e.operation.VmSteps.Write;
import io.queztl.e2e.support.Launcher;
import io.queztl.testkit.LongTest;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * The random test must find what operators have found in the previous release. After a change of
 * the generator, the soak with {@link Search#PREVIOUS} finds new seeds.
 */
@LongTest
class PreviousOperationTest {
    /** A fault, a seed that shows it, and the step without which its violation is another fault. */
    enum Known {
        RETENTION_TRUSTS_A_WRONG_CLOCK(73, Rule.BACKUP_LOST, WrongClock.class),
        BACKUP_GOES_TO_A_BARE_MOUNT_POINT(13, Rule.BACKUP_LOST, Unmount.class),
        SCHEDULE_ENDS_WITH_ITS_VM(67, Rule.SCHEDULE_LOST, Recover.class),
        SECOND_SCHEDULE_REPLACES_THE_FIRST(31, Rule.SCHEDULE_LOST, Schedule.class),
        SHARED_VOLUME_IS_SPLIT(67, Rule.RESTORED_SHARING, Recover.class),
        COPY_KEEPS_THE_ALIAS(97, Rule.RESTORED_NAMES, Restore.class),
        REPAIRED_BACKUP_STAYS_DAMAGED(47, Rule.DAMAGE_OUTDATED, BadRead.class);

        private final long seed;
        private final Rule rule;
        private final Class<? extends Step> cause;

        Known(long seed, Rule rule, Class<? extends Step> cause) {
            this.seed = seed;
            this.rule = rule;
            this.cause = cause;
        }
    }

    @ParameterizedTest
    @EnumSource
    void knownFault_isFoundAndShrunk(Known fault) throws Exception {
        Site.require();
        Search search = Search.ofPreviousRelease();
        Scenario scenario = search.scenario(fault.seed);
        Outcome found = search.run(scenario, fault.rule::equals);
        assertThat(found.findings()).containsKey(fault.rule);

        Outcome shrunk = search.shrink(scenario, found, fault.rule);
        String report = search.report(scenario, shrunk, fault.rule);
        System.out.print(fault + ": " + report);
        assertThat(shrunk.finding(fault.rule).actions())
                .as(report)
                .anyMatch(action -> fault.cause.isInstance(action.step()));
    }

    /** Node 1 has the previous release, and the schedules are set on the others. */
    @Test
    void schedules_followTheirVmsThroughAMixedCluster() throws Exception {
        Site.require();
        Keep keep = new Keep(2, 0);
        List<Map.Entry<Integer, Step>> steps =
                List.of(
                        Map.entry(1, new Create("db", Vm.Kind.TINY, true, "", false)),
                        Map.entry(2, new Create("web", Vm.Kind.TINY, false, "", false)),
                        Map.entry(2, new Schedule("db", Place.NEAR, 5, keep)),
                        Map.entry(3, new Schedule(Promise.ALL, Place.FAR, 5, keep)),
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
        List<Action> actions = new ArrayList<>();
        for (Map.Entry<Integer, Step> step : steps) {
            int number = actions.size() + 1;
            actions.add(new Action(number, number, 0, step.getKey(), Role.ADMIN, step.getValue()));
        }
        Launcher previous = Search.ofPreviousRelease().launcher();
        Search search = Search.ofCheckout();
        Outcome outcome =
                Driver.run(
                        new Scenario(0, 3, actions),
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
}
