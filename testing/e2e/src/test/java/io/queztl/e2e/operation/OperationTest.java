package io.queztl.e2e.operation;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.AtOnce;
import io.queztl.testkit.Soak;
import io.queztl.testkit.random.Seeds;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Operates Queztl at random; docs/inside/operation.md describes the method and the properties. */
class OperationTest {
    @BeforeAll
    static void requireSite() {
        Site.require();
    }

    /**
     * A folder with power cuts, a cluster that loses hosts, and restic that hangs. They mostly
     * wait, and each has a site of its own, so they run at the same time.
     */
    @Test
    void fixedSeeds_breakNoPromise() throws Exception {
        long[] seeds = {129, 132, 163};
        Search search = Search.ofCheckout();
        AtOnce.run(
                seeds.length,
                seeds.length,
                index ->
                        assertThat(search.check(seeds[index]).performed())
                                .as("the steps of seed %d", seeds[index])
                                .hasSizeGreaterThan(20));
    }

    /** Runs one seed after another. */
    @Test
    @Soak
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
