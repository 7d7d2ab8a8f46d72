package io.queztl.cluster.checkpoint;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.control.Mirroring.Counted;
import io.queztl.api.control.Mirroring.Progress;
import io.queztl.api.control.Mirroring.Status;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class TargetExclusionTest {
    private final TargetExclusion exclusion = new TargetExclusion(Duration.ofNanos(10));

    private boolean holds(long nanos, long requested, long acknowledged, boolean otherIsCurrent) {
        Status status =
                new Status(
                        "writer",
                        true,
                        new Counted(1, List.of("other"), false),
                        requested,
                        acknowledged,
                        0,
                        false,
                        List.of(
                                new Progress("other", 1, otherIsCurrent, acknowledged, null),
                                new Progress("target", 2, true, requested, null)));
        return exclusion.holds("target", Set.of("other", "target"), status, nanos);
    }

    @Test
    void flushesThatComplete_keepTheTargetOut() {
        for (long i = 1; i < 10; i++) {
            assertThat(holds(100 * i, i + 1, i, true)).isTrue();
        }
    }

    @Test
    void withoutAnotherHolder_theTargetCounts() {
        assertThat(holds(0, 1, 1, false)).isFalse();
    }

    @Test
    void stalledFlush_bringsTheTargetBackForAWhile() {
        assertThat(holds(0, 5, 4, true)).isTrue();
        assertThat(holds(9, 6, 4, true)).isTrue();
        assertThat(holds(10, 6, 4, true)).isFalse();
        assertThat(holds(39, 6, 6, true)).isFalse();
        assertThat(holds(40, 6, 6, true)).isTrue();
    }
}
