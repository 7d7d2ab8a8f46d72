package io.queztl.vmm.builder;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.machine.time.TimerThread;
import io.queztl.machine.time.VmClock;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A container's date stays right only if the clock makes up for snapshots and migrations. */
class HoldsTest {
    private static final Duration HELD = Duration.ofMillis(50);
    private static final String START = "start";
    private static final String SNAPSHOT = "snapshot";
    private static final String USER = "user";

    private final VmClock clock = new VmClock();
    @AutoClose private final TimerThread timers = new TimerThread(clock);
    private final Holds holds = new Holds(List.of(), clock, timers, null, START);

    @BeforeEach
    void start() {
        holds.count(SNAPSHOT::equals);
        holds.release(START);
    }

    /** Returns how far the clock has moved while it was paused for these holders. */
    private Duration step(String... holders) throws InterruptedException {
        for (String holder : holders) {
            holds.hold(holder);
        }
        long paused = clock.nanos();
        Thread.sleep(HELD);
        long begun = System.nanoTime();
        holds.release((Object[]) holders);
        long moved = clock.nanos() - paused;
        return Duration.ofNanos(moved - (System.nanoTime() - begun));
    }

    @Test
    void countedHold_isAddedToTheClock() throws Exception {
        holds.hold(SNAPSHOT);
        long paused = clock.nanos();
        Thread.sleep(HELD);
        holds.release(SNAPSHOT);
        assertThat(Duration.ofNanos(clock.nanos() - paused)).isGreaterThanOrEqualTo(HELD);
    }

    @Test
    void otherHold_isNot_evenDuringACountedOne() throws Exception {
        assertThat(step(USER)).isLessThanOrEqualTo(Duration.ZERO);
        assertThat(step(SNAPSHOT, USER)).isLessThanOrEqualTo(Duration.ZERO);
        assertThat(step(USER, SNAPSHOT)).isLessThanOrEqualTo(Duration.ZERO);
    }
}
