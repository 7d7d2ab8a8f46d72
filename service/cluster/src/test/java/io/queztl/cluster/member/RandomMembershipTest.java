package io.queztl.cluster.member;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.cluster.state.Seat;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.random.Seeds;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;

/**
 * Nodes join and leave at random while one member is away, and then all stop. Any majority of the
 * voters must elect a leader that has every acknowledged change.
 */
@LongTest
class RandomMembershipTest extends NodesFixture {
    private static final int ROUNDS = 6;
    private static final int MIN_MEMBERS = 3;
    private static final int MAX_MEMBERS = 6;

    private final Random random = new Random(Seeds.seed("RandomMembershipTest"));
    private final List<TestNode> members = new ArrayList<>();
    private final List<TestNode> running = new ArrayList<>();
    private final List<String> acknowledged = new ArrayList<>();

    @Test
    void anyMajority_hasEveryChange_whateverOneMemberMissed() throws Exception {
        members.add(founder());
        running.addAll(members);
        while (members.size() < MIN_MEMBERS) {
            join();
        }
        for (int round = 0; round < ROUNDS; round++) {
            runOnly(members);
            commit();
            Collections.shuffle(members, random);
            TestNode away = members.get(0);
            TestNode known = members.get(1);
            runOnly(members.subList(1, members.size()));
            for (int changes = 1 + random.nextInt(3); changes > 0; changes--) {
                commit();
                joinOrLeave();
            }
            commit();
            List<TestNode> majority = stopAndChooseMajority();

            // The returning member gets the new keys from one that it knows.
            runOnly(List.of(away, known));
            await("the ledger").until(() -> has(away, acknowledged.getLast()));
            runOnly(majority);
            commit();
        }
    }

    /** The first two members never leave. */
    private void joinOrLeave() throws Exception {
        if (members.size() <= random.nextInt(MIN_MEMBERS, MAX_MEMBERS)) {
            join();
            return;
        }
        TestNode gone = members.remove(random.nextInt(2, members.size()));
        System.out.println("leaves: " + gone.name);
        assertThat(gone.service().leave(null, false)).isTrue();
        running.remove(gone);
        gone.stop();
    }

    private void join() throws Exception {
        TestNode node = joined(running.get(random.nextInt(running.size())));
        System.out.println("joined: " + node.name);
        members.add(node);
        running.add(node);
    }

    /** Returns the smallest majority of the voters, with the first member if that votes. */
    private List<TestNode> stopAndChooseMajority() throws Exception {
        List<TestNode> last = List.copyOf(running);
        Map<String, Seat> seats = seats(last.getFirst());
        runOnly(List.of());
        if (!last.stream().allMatch(node -> isSettled(node) && seats(node).equals(seats))) {
            return members; // The leader had just begun to replace a voter.
        }
        Collections.shuffle(members.subList(1, members.size()), random);
        return members.stream()
                .filter(node -> seats.containsKey(node.name))
                .limit(seats.size() / 2 + 1)
                .toList();
    }

    private void runOnly(List<TestNode> wanted) throws Exception {
        System.out.println("running: " + wanted.stream().map(node -> node.name).toList());
        for (TestNode node : running) {
            if (!wanted.contains(node)) {
                node.stop();
            }
        }
        for (TestNode node : wanted) {
            if (!running.contains(node)) {
                node.start();
            }
        }
        running.clear();
        running.addAll(wanted);
    }

    /** Commits a change, and waits until it has reached all nodes that run. */
    private void commit() throws Exception {
        TestNode client = running.get(random.nextInt(running.size()));
        await("a quorum").until(() -> client.status().quorum());
        String key = "change " + acknowledged.size();
        acknowledged.add(key);
        assertThat(client.store().commit(mark(key)).roster().tokens().keySet())
                .containsAll(acknowledged);
        await(key)
                .until(() -> running.stream().allMatch(node -> has(node, key) && isSettled(node)));
    }

    private static Map<String, Seat> seats(TestNode node) {
        return node.store().current().roster().seats();
    }

    private static boolean isSettled(TestNode node) {
        return seats(node).values().stream().allMatch(seat -> seat.phase() == Seat.Phase.VOTING);
    }
}
