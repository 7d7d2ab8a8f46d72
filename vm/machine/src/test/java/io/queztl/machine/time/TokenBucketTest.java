package io.queztl.machine.time;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TokenBucketTest {
    private static final long SECOND = 1_000_000_000;
    private static final long LATEST_WAKE = 50_000_000;

    private final Random random = new Random(18);
    private long now = -SECOND;

    /** Its sleepers wake up late, as on a busy host. */
    private final TokenBucket bucket =
            new TokenBucket(() -> now, nanos -> now += nanos + random.nextLong(LATEST_WAKE));

    /** Takes as much as it can, in pieces of up to so much. */
    private long takeFor(long seconds, int most) {
        long end = now + seconds * SECOND;
        long all = 0;
        while (now < end) {
            int amount = 1 + random.nextInt(most);
            bucket.take(amount);
            all += amount;
            now += random.nextInt(1000);
        }
        return all;
    }

    @ParameterizedTest
    @CsvSource({"10000000, 65536", "1000, 1", "5000000, 65549", "5000000, 1514"})
    void whatGetsThrough_isTheRate(long rate, int most) {
        bucket.rate(rate);
        assertThat(takeFor(10, most) / 10).isCloseTo(rate, withinPercentage(2));
        bucket.rate(rate / 4);
        assertThat(takeFor(10, most) / 10).isCloseTo(rate / 4, withinPercentage(2));
        bucket.rate(rate * 2);
        assertThat(takeFor(10, most) / 10).isCloseTo(rate * 2, withinPercentage(2));
    }

    @Test
    void aLongRest_isNoCreditForLater() {
        bucket.rate(1000);
        now += 1000 * SECOND;
        assertThat(takeFor(10, 1)).isCloseTo(10_000, withinPercentage(2));
    }

    @Test
    void whatIsOwed_staysOwed() {
        bucket.rate(1000);
        double _ = bucket.charge(1100);
        bucket.rate(100);
        long begun = now;
        bucket.take(0);
        assertThat(now - begun).isBetween(10 * SECOND, 10 * SECOND + LATEST_WAKE);
    }

    @Test
    void withoutALimit_nobodyWaits() {
        bucket.rate(1);
        double _ = bucket.charge(1_000_000);
        assertThat(bucket.waitNanos()).isPositive();
        bucket.rate(0);
        long begun = now;
        bucket.take(Long.MAX_VALUE);
        assertThat(bucket.waitNanos()).isZero();
        assertThat(now).isEqualTo(begun);
    }
}
