package io.queztl.vmm.migration;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class ConvergenceTest {
    private static final long MIB = 1 << 20;

    /** The link takes a millisecond for each MiB. */
    private static final long MIB_NANOS = 1_000_000;

    private final Convergence convergence = new Convergence(Duration.ofMillis(100));

    private boolean round(long sentMib, long pendingMib) {
        return convergence.converged(sentMib * MIB, sentMib * MIB_NANOS, pendingMib * MIB);
    }

    @Test
    void shrinkingRounds_continue_althoughTheRestWouldFit() {
        assertThat(round(500, 50)).isFalse();
        assertThat(round(50, 5)).isFalse();
        assertThat(round(5, 0)).isTrue();
        assertThat(convergence.throttlePercent()).isZero();
    }

    @Test
    void steadyRest_thatFits_pausesWithoutThrottling() {
        assertThat(round(500, 32)).isFalse();
        assertThat(round(32, 32)).isTrue();
        assertThat(convergence.throttlePercent()).isZero();
    }

    @Test
    void steadyRest_thatDoesNotFit_throttlesUpToTheLimit() {
        List<Integer> shares = new ArrayList<>();
        for (int i = 0; i < 9; i++) {
            assertThat(round(400, 400)).isFalse();
            shares.add(convergence.throttlePercent());
        }
        assertThat(shares).isSorted().startsWith(30, 65).endsWith(Convergence.MAX_THROTTLE);
        assertThat(round(90, 90)).isTrue();
    }

    @Test
    void oneSlowRound_doesNotThrottle() {
        assertThat(round(500, 32)).isFalse();
        assertThat(convergence.converged(32 * MIB, 1000 * MIB_NANOS, 32 * MIB)).isTrue();
    }
}
