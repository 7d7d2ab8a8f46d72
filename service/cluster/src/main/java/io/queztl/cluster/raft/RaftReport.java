package io.queztl.cluster.raft;

import org.jspecify.annotations.Nullable;

/**
 * What a member's heartbeat says about its part in consensus.
 *
 * @param position that of its ledger
 * @param seat the number of the seat for which its Raft server runs, or 0
 * @param leaderTerm Raft's term if it is the leader, or 0
 * @param broken whether its Raft server has recently failed to start
 * @param logged a position that its log has durably reached; null from an older Queztl
 */
public record RaftReport(
        long position, long seat, long leaderTerm, boolean broken, @Nullable Long logged) {}
