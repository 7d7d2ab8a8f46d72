package io.queztl.vmm.builder;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CpuBudgetTest {
    private static final long MILLI = 1_000_000;
    private static final long SECOND = 1000 * MILLI;

    private final Random random = new Random(18);
    private long now;
    private long used;
    private final CpuBudget budget = new CpuBudget(now, used);

    /**
     * What busy threads get that rest when they have to, and are told so late: percent of a CPU.
     */
    private double run(int threads, long percent) {
        long begun = now;
        long before = used;
        while (now < begun + 20 * SECOND) {
            // Linux tells in hundredths of a second.
            long rest =
                    Math.min(
                            budget.rest(now, used / (10 * MILLI) * 10 * MILLI, percent),
                            50 * MILLI);
            long works = rest == 0 ? 20 * MILLI + random.nextLong(5 * MILLI) : MILLI / 5;
            used += works * threads;
            now += rest + works;
        }
        return (used - before) * 100.0 / (now - begun);
    }

    @ParameterizedTest
    @CsvSource({"1, 50", "4, 50", "4, 250", "2, 10"})
    void share_isWhatItMayBe(int threads, long percent) {
        assertThat(run(threads, percent)).isCloseTo((double) percent, withinPercentage(2));
        assertThat(run(threads, percent / 2)).isCloseTo(percent / 2.0, withinPercentage(2));
        assertThat(run(threads, percent)).isCloseTo((double) percent, withinPercentage(2));
    }

    @Test
    void withoutALimit_thereIsNoRest() {
        assertThat(run(4, 0)).isCloseTo(400.0, withinPercentage(0.1));
    }

    @Test
    void idleTime_isNoCreditForLater() {
        now += 1000 * SECOND;
        assertThat(run(1, 50)).isCloseTo(50.0, withinPercentage(2));
    }
}
