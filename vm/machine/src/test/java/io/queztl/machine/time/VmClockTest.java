package io.queztl.machine.time;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class VmClockTest {
    private final VmClock clock = new VmClock();

    private void awaitNanos(long nanos) {
        await("the clock").until(() -> clock.nanos() >= nanos);
    }

    @Test
    void standingClock_showsOneTimeAndGoesOnFromIt() {
        clock.standAt(5_000_000_000L);
        assertThat(clock.paused()).isTrue();
        assertThat(clock.nanos()).isEqualTo(5_000_000_000L);
        clock.resume();
        assertThat(clock.paused()).isFalse();
        awaitNanos(5_000_000_100L);
        clock.pause();
        long stands = clock.nanos();
        assertThat(stands).isGreaterThanOrEqualTo(5_000_000_100L);
        clock.pause();
        assertThat(clock.nanos()).isEqualTo(stands);
        clock.resume();
        assertThat(clock.nanos()).isGreaterThanOrEqualTo(stands);
    }

    @Test
    void listeners_hearOfEachEndOfAPauseOnly() {
        AtomicInteger heard = new AtomicInteger();
        clock.onResume(() -> {
            assertThat(clock.paused()).isFalse();
            heard.incrementAndGet();
        });
        clock.resume();
        assertThat(heard).hasValue(0);
        clock.pause();
        clock.pause();
        assertThat(heard).hasValue(0);
        clock.resume();
        clock.resume();
        assertThat(heard).hasValue(1);
    }
}
