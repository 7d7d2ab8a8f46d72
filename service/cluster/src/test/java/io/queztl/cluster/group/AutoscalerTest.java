package io.queztl.cluster.group;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.cluster.GroupPolicy;
import io.queztl.testkit.random.Seeds;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** The autoscaler in simulated time: one decision a second, on a load that the members share. */
final class AutoscalerTest {
    private static final int DELAY = 60;

    private static final class Run {
        final GroupPolicy policy;
        final List<Integer> sizes = new ArrayList<>();
        Autoscaler.History history;
        long seconds;

        Run(int min, int max, int target, int size) {
            policy = new GroupPolicy(min, max, target, DELAY, 60, 30);
            sizes.add(size);
            history = Autoscaler.History.startingAt(0, size);
        }

        int size() {
            return sizes.getLast();
        }

        void step(List<Double> percents) {
            Autoscaler.Decision decision =
                    Autoscaler.decide(policy, size(), percents, history, ++seconds * 1000);
            history = decision.history();
            if (decision.desired() != size()) {
                sizes.add(decision.desired());
            }
        }

        /** The load is in percent of one member. */
        Run under(double load, int duration) {
            for (int i = 0; i < duration; i++) {
                step(Collections.nCopies(size(), Math.min(100, load / size())));
            }
            return this;
        }
    }

    @Test
    void averageWithinTheTolerance_changesNothing() {
        assertThat(new Run(1, 20, 50, 4).under(219, 600).sizes).containsExactly(4);
        assertThat(new Run(1, 20, 50, 4).under(221, 600).sizes).containsExactly(4, 5);
    }

    @Test
    void overload_growsInBoundedStepsThatAreApart() {
        Run run = new Run(1, 40, 10, 1).under(10_000, 10);
        assertThat(run.sizes).containsExactly(1, 5);
        assertThat(run.under(10_000, 100).sizes).containsExactly(1, 5, 10, 20, 40);
    }

    @Test
    void highestTarget_stillGrows() {
        assertThat(new Run(1, 3, 90, 1).under(1000, 30).size()).isEqualTo(3);
    }

    @Test
    void idleGroup_shrinksAfterTheDelay_byHalves() {
        Run run = new Run(1, 20, 50, 16).under(800, 100).under(0, DELAY - 1);
        assertThat(run.sizes).containsExactly(16);
        assertThat(run.under(0, 60).sizes).containsExactly(16, 8, 4, 2, 1);
    }

    @Test
    void burstsWithinTheDelay_keepTheSize() {
        Run run = new Run(1, 20, 50, 8);
        for (int i = 0; i < 20; i++) {
            run.under(0, DELAY - 5).under(400, 2);
        }
        assertThat(run.sizes).containsExactly(8);
    }

    @Test
    void newLeader_waitsTheWholeDelayBeforeItShrinks() {
        assertThat(new Run(1, 20, 50, 8).under(0, DELAY - 1).sizes).containsExactly(8);
    }

    @Test
    void missingMeasurements_neverCauseAStep() {
        for (List<Double> known :
                List.of(
                        List.<Double>of(),
                        List.of(100.0, 100.0),
                        List.of(0.0, 0.0),
                        List.of(Double.NaN, Double.NaN, 0.0))) {
            Run run = new Run(1, 20, 50, 4);
            for (int i = 0; i < 5 * DELAY; i++) {
                run.step(known);
            }
            assertThat(run.sizes).as("%s", known).containsExactly(4);
        }
    }

    @Test
    void sizeOutsideNewBounds_isCorrectedAtOnce() {
        assertThat(new Run(1, 3, 50, 30).under(5000, 1).size()).isEqualTo(3);
        assertThat(new Run(50, 60, 50, 1).under(0, 1).size()).isEqualTo(50);
        assertThat(new Run(0, 0, 50, 4).under(400, 1).size()).isZero();
    }

    @Test
    void steadyLoadWithNoise_settlesNearTheTarget_andStays() {
        Random random = new Random(Seeds.seed("AutoscalerTest"));
        for (int round = 0; round < 200; round++) {
            int min = 1 + random.nextInt(5);
            int max = min + random.nextInt(60);
            int target = 10 + random.nextInt(76);
            double load = random.nextDouble(1.2 * max * target);
            Run run = new Run(min, max, target, min + random.nextInt(max - min + 1));
            int settled = 0;
            for (int second = 0; second < 1500; second++) {
                run.under(load * random.nextDouble(0.96, 1.04), 1);
                settled = second == 600 ? run.sizes.size() : settled;
            }
            String what =
                    "round %d: load %.0f, %s, sizes %s"
                            .formatted(round, load, run.policy, run.sizes);
            assertThat(run.sizes).as(what).allMatch(size -> size >= min && size <= max);
            // The noise may cross one threshold late, but never back.
            assertThat(run.sizes.size() - settled).as(what).isLessThanOrEqualTo(1);
            assertThat(
                            run.size() == max
                                    || load * 0.96 / run.size()
                                            <= target * (1 + Autoscaler.TOLERANCE))
                    .as(what)
                    .isTrue();
            assertThat(run.size() == min || load * 1.04 / (run.size() - 1) > target)
                    .as(what)
                    .isTrue();
        }
    }
}
