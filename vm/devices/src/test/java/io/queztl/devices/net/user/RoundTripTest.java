package io.queztl.devices.net.user;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class RoundTripTest {
    private static final long SECOND = 1_000_000_000L;

    private final RoundTrip trip = new RoundTrip();

    @Test
    void unansweredSegments_goOutAgainAtLeastEachFourSeconds() {
        for (long seconds : new long[] {1, 2, 4, 4, 4}) {
            assertThat(trip.timeout()).isEqualTo(seconds * SECOND);
            trip.backOff();
        }
    }

    @Test
    void guestThatTakesLonger_hasItsTime_alsoWhenOneAnswerIsMissing() {
        trip.sample(10 * SECOND);
        assertThat(trip.timeout()).isEqualTo(30 * SECOND);
        trip.backOff();
        assertThat(trip.timeout()).isEqualTo(30 * SECOND);
    }
}
