package io.queztl.cluster.raft;

import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.MemberChange;
import io.queztl.cluster.state.Seat;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Decides the leader's next step towards 1, 3 or 5 voters. Pure. New voters are added before old
 * ones are removed, one at a time, and only if those that answer remain a majority.
 *
 * @param position that of the leader's ledger
 * @param voters the members in Raft's configuration
 * @param up the members that answer, and can run a Raft server
 * @param lost the members that have been silent for so long that a listener may replace them
 * @param broken the members whose Raft server does not start
 * @param serving the members whose Raft server runs for their present seat
 */
record VoterPlan(
        ClusterState state,
        long position,
        String leader,
        Set<String> voters,
        Set<String> up,
        Set<String> lost,
        Set<String> broken,
        Set<String> serving) {
    private static final int MAX_VOTERS = 5;

    /** Something that the leader does. */
    sealed interface Step {}

    record Commit(MemberChange change) implements Step {}

    record AddVoter(String node) implements Step {}

    record RemoveVoter(String node) implements Step {}

    record TransferLeadership(String node) implements Step {}

    /** Returns how many of a number of members vote. */
    static int votersAmong(int members) {
        int most = Math.clamp(members, 1, MAX_VOTERS);
        return most % 2 == 0 ? most - 1 : most;
    }

    /** Returns the next step, or null if there is none now. */
    @Nullable Step next() {
        for (String node : state.roster().leaving()) {
            if (seat(node) == null) {
                return new Commit(new MemberChange.RemoveMember(node));
            }
        }
        for (String node : state.roster().seated(Seat.Phase.JOINING)) {
            if (voters.contains(node)) {
                return move(node, Seat.Phase.VOTING);
            }
        }
        for (String node : state.roster().seated(Seat.Phase.RETIRING)) {
            if (!voters.contains(node)) {
                return new Commit(new MemberChange.SetSeat(node, seat(node), null));
            }
        }
        List<String> wanted = wanted();
        if (wanted.isEmpty()) {
            return null;
        }
        for (String node : wanted) {
            if (seat(node) == null) {
                Seat granted = new Seat(position + 1, Seat.Phase.JOINING);
                return new Commit(new MemberChange.SetSeat(node, null, granted));
            }
        }
        List<String> added = wanted.stream().filter(node -> !voters.contains(node)).toList();
        if (!added.isEmpty()) {
            return serving.containsAll(added) ? new AddVoter(added.getFirst()) : null;
        }
        return shrink(wanted);
    }

    private @Nullable Step shrink(List<String> wanted) {
        List<String> surplus =
                state.roster().seats().keySet().stream()
                        .filter(node -> !wanted.contains(node))
                        .sorted(
                                Comparator.<String, Boolean>comparing(leader::equals)
                                        .thenComparing(up::contains)
                                        .thenComparing(node -> node))
                        .toList();
        if (surplus.isEmpty()) {
            return null;
        }
        String node = surplus.getFirst();
        if (!answerInMajority(voters.stream().filter(each -> !each.equals(node)).toList())) {
            return null;
        }
        if (!isIn(node, Seat.Phase.RETIRING)) {
            return move(node, Seat.Phase.RETIRING);
        }
        return node.equals(leader)
                ? new TransferLeadership(wanted.getFirst())
                : new RemoveVoter(node);
    }

    /** Returns the members that should vote, the most suitable first. */
    private List<String> wanted() {
        List<String> staying =
                state.members().keySet().stream()
                        .filter(node -> !state.roster().leaving().contains(node))
                        .toList();
        List<String> ranked =
                staying.stream()
                        .filter(node -> !isIn(node, Seat.Phase.RETIRING) && !broken.contains(node))
                        .filter(node -> up.contains(node) || isIn(node, Seat.Phase.VOTING))
                        .sorted(Comparator.comparingInt(this::rank).thenComparing(node -> node))
                        .toList();
        int count = Math.min(votersAmong(ranked.size()), ranked.size());
        // A departure must not leave the voters without a majority.
        while (count > 0
                && !state.roster().leaving().isEmpty()
                && !answerInMajority(ranked.subList(0, count))) {
            count = Math.max(0, count - 2);
        }
        return ranked.subList(0, count);
    }

    private int rank(String node) {
        if (node.equals(leader)) {
            return 0;
        }
        if (up.contains(node)) {
            return isIn(node, Seat.Phase.VOTING) ? 1 : seat(node) != null ? 2 : 4;
        }
        // A voter that is restarting keeps its seat, unless a member is waiting to leave.
        return lost.contains(node) || !state.roster().leaving().isEmpty() ? 5 : 3;
    }

    private boolean answerInMajority(Collection<String> nodes) {
        return nodes.stream().filter(up::contains).count() > nodes.size() / 2;
    }

    private @Nullable Seat seat(String node) {
        return state.roster().seats().get(node);
    }

    private boolean isIn(String node, Seat.Phase phase) {
        return seat(node) instanceof Seat seat && seat.phase() == phase;
    }

    private Step move(String node, Seat.Phase phase) {
        Seat seat = Objects.requireNonNull(seat(node));
        return new Commit(new MemberChange.SetSeat(node, seat, new Seat(seat.number(), phase)));
    }
}
