package io.queztl.machine.time;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** The thread that runs a VM's timers, on a clock that stands now and then. */
class TimerThreadTest {
    private final VmClock clock = new VmClock();
    private final AtomicInteger looks = new AtomicInteger();

    /** Counts how often somebody looks at it. */
    private final Clock counted =
            new Clock() {
                @Override
                public long nanos() {
                    looks.incrementAndGet();
                    return clock.nanos();
                }

                @Override
                public long wallNanos() {
                    return clock.wallNanos();
                }

                @Override
                public boolean paused() {
                    return clock.paused();
                }

                @Override
                public void onResume(Runnable listener) {
                    clock.onResume(listener);
                }
            };

    @Test
    void pausedClock_withAnArmedTimer_letsTheThreadSleep() throws Exception {
        try (TimerThread timers = new TimerThread(counted)) {
            CountDownLatch ran = new CountDownLatch(1);
            Timers.Timer timer = timers.timer(ran::countDown);
            clock.pause();
            timer.arm(clock.nanos() + 1_000_000);
            assertThat(ran.await(300, TimeUnit.MILLISECONDS)).isFalse();
            // It would look 300 times if it waited for each millisecond that does not pass.
            assertThat(looks.get()).isLessThan(10);
            clock.resume();
            assertThat(ran.await(60, TimeUnit.SECONDS)).isTrue();
        }
    }

    @Test
    void deadline_reachedOnlyAfterAPause_isNotForgotten() throws Exception {
        try (TimerThread timers = new TimerThread(counted)) {
            CountDownLatch ran = new CountDownLatch(1);
            timers.timer(ran::countDown).arm(clock.nanos() + 50_000_000);
            clock.pause();
            long stands = clock.nanos();
            Thread.sleep(100);
            assertThat(clock.nanos()).isEqualTo(stands);
            clock.resume();
            assertThat(ran.await(60, TimeUnit.SECONDS)).isTrue();
            assertThat(clock.nanos()).isGreaterThanOrEqualTo(50_000_000);
        }
    }
}
