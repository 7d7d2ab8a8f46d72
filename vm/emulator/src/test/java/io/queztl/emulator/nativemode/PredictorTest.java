package io.queztl.emulator.nativemode;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.emulator.instrumentation.Counters;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class PredictorTest {
    private static final long EXIT_NANOS = HostCosts.TYPICAL.exitNanos();

    /** The time in the guest's kernel for a read from a pipe, and for a packet. */
    private static final long PIPE_GAP = 3_000, SERVER_GAP = 50_000;

    private final Counters counters = new Counters();
    private final Predictor predictor = new Predictor(counters);

    @BeforeEach
    void computeForAWhile() {
        predictor.select(0x1000);
        counters.userInstructions = 10_000_000;
        assertThat(predictor.review()).isPositive();
        assertThat(predictor.prefersNative()).isTrue();
    }

    private void runStretches(long nanos, long gapNanos) {
        long start = System.nanoTime();
        for (int n = 0; n < 10_000 && predictor.prefersNative(); n++) {
            predictor.ran(start + n * (nanos + gapNanos), nanos, 0, 0, false, false);
        }
    }

    @Test
    void stretchesOfLittleMoreThanASlowExit_returnToTheTranslator() {
        runStretches(4 * EXIT_NANOS, SERVER_GAP);
        assertThat(predictor.prefersNative()).isFalse();
    }

    @Test
    void shortStretchesThatFollowEachOtherClosely_stayNative() {
        runStretches(3 * EXIT_NANOS, PIPE_GAP);
        assertThat(predictor.prefersNative()).isTrue();
    }

    @Test
    void nothingButSystemCalls_returnsToTheTranslator() {
        runStretches(EXIT_NANOS, PIPE_GAP);
        assertThat(predictor.prefersNative()).isFalse();
    }

    @Test
    void longStretches_stayNative() {
        runStretches(10 * EXIT_NANOS, SERVER_GAP);
        assertThat(predictor.prefersNative()).isTrue();
    }
}
