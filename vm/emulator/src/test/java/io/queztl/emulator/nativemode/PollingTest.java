package io.queztl.emulator.nativemode;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class PollingTest {
    private int freeCpus = 1;
    private final Polling polling = new Polling(() -> freeCpus);

    /** Runs short stretches until the state changes, or 10,000 of them. */
    private int stretchesUntil(boolean active) {
        int count = 0;
        for (; polling.isActive() != active && count < 10_000; count++) {
            polling.ran(1000);
        }
        return count;
    }

    @Test
    void hostBecomesBusy_endsAndDoesNotBeginAgain() {
        assertThat(stretchesUntil(true)).isLessThan(100);
        freeCpus = -1;
        assertThat(stretchesUntil(false)).isLessThan(2000);
        freeCpus = 0;
        assertThat(stretchesUntil(true)).isEqualTo(10_000);
    }

    @Test
    void endsAtOnce_beginsLaterNextTime() {
        int first = stretchesUntil(true);
        polling.end();
        assertThat(stretchesUntil(true)).isGreaterThan(first);
    }
}
