package io.queztl.cluster.raft;

import io.queztl.base.CommandException;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/**
 * Confirms that no other leader had been elected when the check began: a majority of the voters is
 * still in the leader's term.
 *
 * <p>Ratis's read index should do this. But 3.3.0 skips the round if one has already succeeded for
 * the same commit index, so a leader that was paused or cut off would answer with an old state.
 */
final class LeaderCheck {
    private static final int LIMIT_MILLIS = 3000;

    private final RaftNode node;

    /** A voter: a member, and the number of its seat. */
    record Id(String name, long seat) {}

    private record Answer(Id voter, boolean confirms) {}

    LeaderCheck(RaftNode node) {
        this.node = node;
    }

    /**
     * Returns whether a majority of each set is in a term.
     *
     * @param sets Raft's voters; two sets while these are changing
     */
    boolean confirms(long term, List<Set<Id>> sets) throws InterruptedException {
        Set<Id> confirmed = new HashSet<>();
        Set<Id> others = new HashSet<>();
        sets.forEach(set ->
                set.forEach(id -> (id.name().equals(node.name()) ? confirmed : others).add(id)));
        // A call to a silent voter holds a connection until it times out.
        Set<Id> answering = new HashSet<>(confirmed);
        others.stream()
                .filter(id -> node.liveness().silence(id.name()).isZero())
                .forEach(answering::add);
        if (isMajority(answering, sets)) {
            others.retainAll(answering);
        }
        BlockingQueue<Answer> answers = new LinkedBlockingQueue<>();
        // Calls that are no longer needed finish by themselves, which keeps their connections.
        others.forEach(id ->
                Thread.startVirtualThread(() -> answers.add(new Answer(id, isInTerm(id, term)))));
        long end = System.nanoTime() + node.scaled(LIMIT_MILLIS).toNanos();
        for (int left = others.size(); left > 0 && !isMajority(confirmed, sets); left--) {
            Answer answer = answers.poll(end - System.nanoTime(), TimeUnit.NANOSECONDS);
            if (answer == null) {
                break;
            }
            if (answer.confirms()) {
                confirmed.add(answer.voter());
            }
        }
        return isMajority(confirmed, sets);
    }

    private boolean isInTerm(Id voter, long term) {
        try {
            return node.peers()
                            .service(voter.name(), Replication.class, node.scaled(LIMIT_MILLIS))
                            .term(voter.seat())
                    == term;
        } catch (CommandException e) {
            return false;
        }
    }

    private static boolean isMajority(Set<Id> ids, List<Set<Id>> sets) {
        return sets.stream()
                .allMatch(set -> set.stream().filter(ids::contains).count() > set.size() / 2);
    }
}
