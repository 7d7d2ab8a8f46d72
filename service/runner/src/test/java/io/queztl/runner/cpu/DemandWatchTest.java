package io.queztl.runner.cpu;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class DemandWatchTest {
    private long guestMib = 900;
    private long hostMib = 16_000;
    private final DemandWatch watch = new DemandWatch(() -> guestMib << 20, () -> hostMib << 20);

    private long wakeUps() {
        return IntStream.range(0, DemandWatch.HOST_TICKS).filter(_ -> watch.tick()).count();
    }

    @Test
    void guestIsWoken_whenItsFreeMemoryFalls_andWhileItHasNone() {
        assertThat(wakeUps()).isZero();
        guestMib = 700;
        assertThat(wakeUps()).isZero();
        guestMib = 500;
        assertThat(wakeUps()).isOne();
        guestMib = 490;
        assertThat(wakeUps()).isZero();
        guestMib = 20;
        assertThat(wakeUps()).isEqualTo(DemandWatch.HOST_TICKS / DemandWatch.QUIET_TICKS);
        guestMib = -1;
        assertThat(wakeUps()).isZero();
    }

    @Test
    void guestIsWoken_wheneverAShortHostLosesAQuarter() {
        hostMib = 1600;
        assertThat(wakeUps()).isOne();
        hostMib = 1400;
        assertThat(wakeUps()).isZero();
        hostMib = 1100;
        assertThat(wakeUps()).isOne();
    }
}
