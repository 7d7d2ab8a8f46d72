package io.queztl.e2e.operation;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.testkit.LongTest;
import io.queztl.testkit.random.Seeds;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Operates Queztl at random; docs/inside/operation.md describes the method and the properties. */
class OperationTest {
    @BeforeAll
    static void requireSite() {
        Site.require();
    }

    /** A folder with power cuts, a cluster that loses hosts, and restic that hangs. */
    @ParameterizedTest
    @ValueSource(longs = {129, 132, 163})
    void fixedSeeds_breakNoPromise(long seed) throws Exception {
        assertThat(Search.ofCheckout().check(seed).performed()).hasSizeGreaterThan(20);
    }

    /** Runs one seed after another. */
    @Test
    @LongTest
    @Timeout(value = 24, unit = TimeUnit.HOURS)
    void newSeeds_breakNoPromise() throws Exception {
        Search search = Search.ofCheckout();
        long first = Seeds.seed("OperationTest");
        long minutes =
                Long.getLong(
                        "queztl.operation.minutes", Long.getLong("queztl.seed") == null ? 240 : 0);
        Instant end = Instant.now().plus(Duration.ofMinutes(minutes));
        long seed = first;
        long steps = 0;
        do {
            steps += search.check(seed++).performed().size();
        } while (Instant.now().isBefore(end));
        System.out.printf("seeds %d to %d: %d steps, and no violation%n", first, seed - 1, steps);
        assertThat(steps).isPositive();
    }
}
