package io.queztl.cluster.replica;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.state.Change;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Seat;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The state after a number of entries, with what is needed to apply each entry only once.
 * Immutable.
 *
 * @param version the highest state version of a change that has been applied
 * @param generation the position at which the present Raft group was founded
 * @param position grows by one with each entry, also a refused one, and by far more with a
 *     recovery; so of two ledgers, the one with the higher position replaces the other
 * @param results those of the last {@link #REMEMBERED} entries, oldest first
 */
public record Ledger(
        int version, long generation, long position, ClusterState state, List<Result> results) {
    /** How many results a ledger holds. */
    public static final int REMEMBERED = 2048;

    /** More entries than the lost voters can have committed unseen. */
    private static final long RECOVERY_GAP = 1L << 30;

    /**
     * What became of an entry.
     *
     * @param code null unless it was refused
     * @param message why it was refused
     */
    public record Result(String id, @Nullable ErrorCode code, @Nullable String message) {}

    /** Copies the list. */
    public Ledger {
        results = List.copyOf(results);
    }

    /** Returns the first ledger of a cluster, in which one member is the only voter. */
    public static Ledger founded(ClusterState state, String voter) {
        return founded(1, 1, state, voter);
    }

    private static Ledger founded(int version, long position, ClusterState state, String voter) {
        Map<String, Seat> seats = Map.of(voter, new Seat(position, Seat.Phase.VOTING));
        ClusterState seated =
                state.withRoster(state.roster().withSeats(seats).withLeaving(List.of()))
                        .at(position);
        return new Ledger(version, position, position, seated, List.of());
    }

    /**
     * Returns the first ledger of a new generation, in which one member is the only voter, and none
     * is leaving.
     *
     * @param micros the time since 1970; it orders recoveries that do not know of each other
     */
    public Ledger recovered(String voter, long micros) {
        return founded(version, Math.max(position + RECOVERY_GAP, micros), state, voter);
    }

    /** Returns the result of an entry, or null if it has not been applied recently. */
    public @Nullable Result result(String id) {
        for (Result each : results.reversed()) {
            if (each.id().equals(id)) {
                return each;
            }
        }
        return null;
    }

    /** Returns whether an entry has certainly not been applied yet. */
    public boolean isNew(Entry entry) {
        return entry.after() >= Math.max(generation, position - REMEMBERED)
                && entry.after() <= position
                && result(entry.id()) == null;
    }

    /**
     * Returns the next ledger, or this one unless the entry {@link #isNew}.
     *
     * @param supported the highest state version that this member supports
     * @throws CommandException if this member is too old to apply the entry as the others do
     */
    public Ledger apply(Entry entry, int supported, Function<Entry, Change> decoder) {
        if (!isNew(entry)) {
            return this;
        }
        List<String> older =
                state.members().keySet().stream()
                        .filter(name -> state.roster().version(name) < entry.version())
                        .sorted()
                        .toList();
        if (!older.isEmpty()) {
            return refused(
                    entry,
                    ErrorCode.CONFLICT,
                    "this change needs a newer Queztl on %s; upgrade and restart the daemon there."
                            .formatted(String.join(", ", older)));
        }
        requireSupported(entry.version(), supported);
        int needed = Math.max(version, entry.version());
        try {
            ClusterState next = decoder.apply(entry).apply(state).at(position + 1);
            if (next.members().keySet().stream()
                    .anyMatch(name -> next.roster().version(name) < needed)) {
                return refused(entry, ErrorCode.CONFLICT, tooOld(needed));
            }
            return next(needed, next, new Result(entry.id(), null, null));
        } catch (CommandException e) {
            return refused(entry, e.code(), e.getMessage());
        } catch (RuntimeException e) {
            // A bug in one change must not stop every member.
            return refused(
                    entry,
                    ErrorCode.INTERNAL,
                    "the change %s failed: %s.".formatted(entry.type(), e.getClass().getName()));
        }
    }

    static void requireSupported(long version, int supported) {
        if (version > supported) {
            throw new CommandException(ErrorCode.CONFLICT, tooOld(version));
        }
    }

    private static String tooOld(long version) {
        return "the cluster's state has version %d, which this node's Queztl does not support; upgrade it."
                .formatted(version);
    }

    private Ledger refused(Entry entry, ErrorCode code, @Nullable String message) {
        return next(version, state, new Result(entry.id(), code, message));
    }

    private Ledger next(int nextVersion, ClusterState nextState, Result result) {
        List<Result> kept =
                new ArrayList<>(
                        results.subList(results.size() < REMEMBERED ? 0 : 1, results.size()));
        kept.add(result);
        return new Ledger(nextVersion, generation, position + 1, nextState, kept);
    }
}
