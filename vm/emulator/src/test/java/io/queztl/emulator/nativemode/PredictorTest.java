package io.queztl.emulator.nativemode;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.emulator.instrumentation.Counters;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class PredictorTest {
    private static final long EXIT_NANOS = HostCosts.TYPICAL.exitNanos();

    private final Counters counters = new Counters();
    private final Predictor predictor = new Predictor(counters);

    @BeforeEach
    void computeForAWhile() {
        predictor.select(0x1000);
        counters.userInstructions = 10_000_000;
        assertThat(predictor.review()).isPositive();
        assertThat(predictor.prefersNative()).isTrue();
    }

    private void runStretches(long nanos) {
        for (int n = 0; n < 10_000 && predictor.prefersNative(); n++) {
            predictor.ran(nanos, 0, 0, false, false);
        }
    }

    @Test
    void stretchesOfLittleMoreThanASlowExit_returnToTheTranslator() {
        runStretches(4 * EXIT_NANOS);
        assertThat(predictor.prefersNative()).isFalse();
    }

    @Test
    void longStretches_stayNative() {
        runStretches(10 * EXIT_NANOS);
        assertThat(predictor.prefersNative()).isTrue();
    }
}
