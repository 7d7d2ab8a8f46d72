package io.queztl.cluster.checkpoint;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.cluster.checkpoint.HolderPlan.Candidate;
import io.queztl.cluster.state.CheckpointHolders.Holders;
import io.queztl.testkit.random.Seeds;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** The choice of holders for a VM of node "a". Times are in seconds, and the lag is 30. */
class HolderPlanTest {
    private static Candidate good(String name, @Nullable Integer confirmed) {
        return new Candidate(
                name,
                true,
                false,
                false,
                confirmed == null ? null : Instant.ofEpochSecond(confirmed));
    }

    private static Candidate drained(String name, int confirmed) {
        return new Candidate(name, true, true, false, Instant.ofEpochSecond(confirmed));
    }

    private static Candidate dead(String name, int confirmed) {
        return new Candidate(name, false, false, true, Instant.ofEpochSecond(confirmed));
    }

    private static Holders holders(String complete, String pending) {
        return new Holders(letters(complete), letters(pending));
    }

    private static List<String> letters(String text) {
        return text.chars().mapToObj(Character::toString).toList();
    }

    private static Holders next(Holders now, Candidate... others) {
        return HolderPlan.next(
                "vm", "a", now, List.of(others), Instant.EPOCH, Duration.ofSeconds(30));
    }

    @Test
    void newVm_getsTwoHolders_thatCountOnceTheyHaveACheckpoint() {
        assertThat(next(Holders.NONE, good("b", null), good("c", null), drained("d", 0)))
                .isEqualTo(holders("", "bc"));
        assertThat(next(holders("", "bc"), good("b", 5), good("c", null)))
                .isEqualTo(holders("b", "c"));
        assertThat(next(Holders.NONE)).isEqualTo(Holders.NONE);
    }

    @Test
    void holderThatFallsBehind_stopsCounting_andIsReplacedIfANodeIsFree() {
        assertThat(next(holders("bc", ""), good("b", 100), good("c", 70)))
                .isEqualTo(holders("bc", ""));
        assertThat(next(holders("bc", ""), good("b", 100), good("c", 69), good("d", null)))
                .isEqualTo(holders("b", "c"));
        assertThat(next(holders("b", "c"), good("b", 200), dead("c", 69)))
                .isEqualTo(holders("b", "c"));
        assertThat(next(holders("b", "c"), good("b", 200), dead("c", 69), good("d", null)))
                .isEqualTo(holders("b", "d"));
    }

    @Test
    void drainedHolder_staysUntilItsSuccessorHasACheckpoint() {
        assertThat(next(holders("bc", ""), good("b", 9), drained("c", 9), good("d", null)))
                .isEqualTo(holders("bc", "d"));
        assertThat(next(holders("bc", "d"), good("b", 9), drained("c", 9), good("d", 9)))
                .isEqualTo(holders("bd", ""));
        assertThat(next(holders("bc", ""), good("b", 9), drained("c", 9)))
                .isEqualTo(holders("b", ""));
        assertThat(next(holders("c", ""), drained("c", 9))).isEqualTo(holders("c", ""));
    }

    @Test
    void afterAMigration_theOwnCopyCountsUntilAnotherIsConfirmed() {
        assertThat(next(holders("ac", ""), good("b", null), good("c", null)))
                .isEqualTo(holders("ac", "b"));
        assertThat(next(holders("ac", "b"), good("b", null), good("c", 3)))
                .isEqualTo(holders("c", "b"));
    }

    @Test
    void anyState_keepsItsBestCopy_andSettles() {
        Random random = new Random(Seeds.seed("HolderPlanTest"));
        for (int round = 0; round < (Seeds.all() ? 100_000 : 1000); round++) {
            List<String> complete = new ArrayList<>();
            List<String> pending = new ArrayList<>();
            List<Candidate> others = new ArrayList<>();
            for (String name : letters("bcdef").subList(0, random.nextInt(6))) {
                int role = random.nextInt(4);
                (role == 0 ? complete : role == 1 ? pending : new ArrayList<String>()).add(name);
                Instant confirmed =
                        role < 2 && random.nextInt(4) > 0
                                ? Instant.ofEpochSecond(random.nextInt(100))
                                : null;
                others.add(
                        new Candidate(
                                name,
                                random.nextInt(4) > 0,
                                random.nextInt(4) == 0,
                                random.nextInt(4) == 0,
                                confirmed));
            }
            Holders now = new Holders(complete, pending);
            Candidate[] all = others.toArray(Candidate[]::new);
            Holders settled = next(next(next(now, all), all), all);

            assertThat(next(settled, all)).as("%s %s", now, others).isEqualTo(settled);
            assertThat(complete.isEmpty() || !settled.complete().isEmpty())
                    .as("%s %s", now, others)
                    .isTrue();
        }
    }
}
