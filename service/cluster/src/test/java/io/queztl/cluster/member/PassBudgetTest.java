package io.queztl.cluster.member;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class PassBudgetTest {
    private static final long MILLI = 1_000_000;
    private static final Duration SECOND = Duration.ofSeconds(1);

    private final PassBudget budget = new PassBudget(SECOND, 0);

    @Test
    void burstOfCheapPasses_isNotDelayed() {
        for (int i = 0; i < 100; i++) {
            assertThat(budget.charge(MILLI, i * MILLI)).isZero();
        }
    }

    @Test
    void steadyPasses_useHalfAPercentOfACpu() {
        long now = 0;
        for (int i = 0; i < 10_000; i++) {
            now += budget.charge(2 * MILLI, now).toNanos();
        }
        assertThat(10_000.0 * 2 * MILLI / now).isBetween(0.005, 0.0051);
    }

    @Test
    void expensivePass_delaysTheNextByTheLimit_andLeavesNoDebt() {
        assertThat(budget.charge(5000 * MILLI, 0)).isEqualTo(SECOND);
        assertThat(budget.charge(MILLI, 2000 * MILLI)).isZero();
    }
}
