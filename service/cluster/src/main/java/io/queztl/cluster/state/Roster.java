package io.queztl.cluster.state;

import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * What only membership needs to know about the members. Immutable.
 *
 * @param seats the voters, by name; the other members are listeners
 * @param versions the highest state version that each member supports, by name; 1 if absent
 * @param leaving the members that are removed as soon as they have no seat
 * @param tokens the join tokens, by the SHA-256 of their secret
 */
public record Roster(
        Map<String, Seat> seats,
        Map<String, Integer> versions,
        List<String> leaving,
        Map<String, Token> tokens) {
    /** The roster before the first change. */
    public static final Roster EMPTY = new Roster(Map.of(), Map.of(), List.of(), Map.of());

    /**
     * A join token.
     *
     * @param expires in milliseconds since 1970
     * @param usedBy the fingerprint of the node that has joined with it
     */
    public record Token(long expires, @Nullable String usedBy) {}

    /** Copies the collections. */
    public Roster {
        seats = Map.copyOf(seats);
        versions = Map.copyOf(versions);
        leaving = List.copyOf(leaving);
        tokens = Map.copyOf(tokens);
    }

    /** Returns the highest state version that a member supports. */
    public int version(String node) {
        return versions.getOrDefault(node, 1);
    }

    /** Returns the names of the members whose seats are in a phase, sorted. */
    public List<String> seated(Seat.Phase phase) {
        return seats.entrySet().stream()
                .filter(each -> each.getValue().phase() == phase)
                .map(Map.Entry::getKey)
                .sorted()
                .toList();
    }

    /** Returns a copy with other seats. */
    public Roster withSeats(Map<String, Seat> other) {
        return new Roster(other, versions, leaving, tokens);
    }

    Roster withVersion(String node, @Nullable Integer version) {
        return new Roster(seats, ClusterState.with(versions, node, version), leaving, tokens);
    }

    /** Returns a copy in which other members are leaving. */
    public Roster withLeaving(List<String> other) {
        return new Roster(seats, versions, other, tokens);
    }

    Roster withTokens(Map<String, Token> other) {
        return new Roster(seats, versions, leaving, other);
    }
}
