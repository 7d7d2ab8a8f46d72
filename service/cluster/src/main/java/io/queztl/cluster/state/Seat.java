package io.queztl.cluster.state;

/**
 * A member's place among the voters. A member that becomes a voter again receives a new seat, so
 * Raft never mistakes its empty log for the one that it has deleted.
 *
 * @param number unique in the cluster's life: the log position at which the seat was granted, or a
 *     lower one
 */
public record Seat(long number, Phase phase) {
    /** A seat passes through these in order, and may skip {@link #VOTING}. */
    public enum Phase {
        /** The member starts its Raft server, and the leader then adds it to Raft's voters. */
        JOINING,
        /** The member is one of Raft's voters. */
        VOTING,
        /** The leader removes it from Raft's voters. Its server runs until the seat is released. */
        RETIRING
    }
}
