package io.queztl.e2e.operation;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ShrinkerTest {
    private static final List<Integer> STEPS = IntStream.range(0, 60).boxed().toList();

    private int trials;

    private List<Integer> shrink(int limit, Predicate<List<Integer>> fails) throws Exception {
        return Shrinker.shrink(
                STEPS,
                step -> step % 10,
                limit,
                steps -> {
                    trials++;
                    return fails.test(steps) ? steps : null;
                });
    }

    @Test
    void failureOfThreeSteps_shrinksToThem() throws Exception {
        List<Integer> needed = List.of(7, 23, 57);
        assertThat(shrink(100, steps -> steps.containsAll(needed))).isEqualTo(needed);
    }

    @Test
    void stepThatOnlyAnotherNeeds_goesAfterIt() throws Exception {
        // Without step 35, step 5 hides the failure.
        assertThat(
                        shrink(
                                100,
                                steps ->
                                        steps.contains(45)
                                                && (steps.contains(35) || !steps.contains(5))))
                .containsExactly(45);
    }

    @Test
    void failureThatDoesNotRepeat_staysWhole_afterTheLastTrial() throws Exception {
        assertThat(shrink(12, _ -> false)).isEqualTo(STEPS);
        assertThat(trials).isEqualTo(12);
    }
}
