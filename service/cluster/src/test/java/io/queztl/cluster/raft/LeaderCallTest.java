package io.queztl.cluster.raft;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

/** What a change knows about its outcome when its time runs out during a request. */
class LeaderCallTest {
    private static final Duration LIMIT = Duration.ofMillis(100);

    @Test
    void voterThatDeclinesAfterTheLimit_leavesNoDoubt() throws Exception {
        LeaderCall call = declinedAfter(LIMIT.multipliedBy(2), 100);
        assertThat(call.run("a", LIMIT)).isNull();
        assertThat(call.isUncertain()).isFalse();
    }

    @Test
    void voterThatNeverAnswers_mayHaveActed() throws Exception {
        LeaderCall call = declinedAfter(Duration.ofHours(1), 1);
        assertThat(call.run("a", LIMIT)).isNull();
        assertThat(call.isUncertain()).isTrue();
    }

    /** A call this short asks only the expected leader, and so uses none of the node's parts. */
    @SuppressWarnings("NullAway")
    private static LeaderCall declinedAfter(Duration delay, double timeScale) {
        RaftNode node =
                new RaftNode(
                        "id", "c", null, null, null, null, null, null, null, null, timeScale, null);
        return LeaderCall.change(
                node,
                _ -> {
                    Thread.sleep(delay);
                    return null;
                });
    }
}
