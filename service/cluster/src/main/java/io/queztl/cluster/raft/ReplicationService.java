package io.queztl.cluster.raft;

import io.queztl.api.rpc.RpcClient;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.replica.Entry;
import io.queztl.cluster.replica.Replica;
import io.queztl.cluster.replica.Update;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.Base64;
import org.jspecify.annotations.Nullable;

/** Serves this member's ledger, and on the leader its Raft server. */
final class ReplicationService implements Replication {
    private final RaftNode node;
    private final Replica replica;
    private final VoterDuty duty;

    ReplicationService(RaftNode node, VoterDuty duty) {
        this.node = node;
        replica = node.replica();
        this.duty = duty;
    }

    @Override
    public @Nullable Update commit(Entry entry, long position) throws InterruptedException {
        // Without this round, a leader that has just lost its majority would log the entry, and it
        // could be committed long after the user was told that the change had failed.
        Voter leader = confirmed(position);
        if (leader == null) {
            return null;
        }
        try {
            if (replica.ledger().isNew(entry)) {
                leader.append(entry);
            }
            return replica.since(position);
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.UNAVAILABLE, "the leader cannot commit: " + e.getMessage(), e);
        }
    }

    @Override
    public @Nullable Update read(long position) throws InterruptedException {
        return confirmed(position) == null ? null : replica.since(position);
    }

    private @Nullable Voter confirmed(long position) throws InterruptedException {
        Voter voter = duty.voter();
        if (voter == null || voter.leaderTerm() == 0) {
            return null;
        }
        long committed = Math.max(position, duty.newestPosition());
        try {
            voter.confirm();
        } catch (IOException e) {
            return null;
        }
        // It is from before a recovery, or was elected with a log that has gone back in time.
        boolean outdated =
                committed > voter.position() || voter.seat() < replica.ledger().generation();
        return outdated ? null : voter;
    }

    @Override
    public @Nullable Update relay(String voter, @Nullable Entry entry, long position)
            throws InterruptedException {
        if (node.liveness().report(voter) == null) {
            return null;
        }
        Replication other =
                node.peers()
                        .service(voter, Replication.class, node.scaled(RaftStore.SILENCE_MILLIS));
        try {
            return entry == null ? other.read(position) : other.commit(entry, position);
        } catch (CommandException e) {
            if (RpcClient.wasNotSent(e)) {
                return null;
            }
            throw e;
        }
    }

    @Override
    public long term(long seat) {
        return duty.voter() instanceof Voter voter && voter.seat() == seat ? voter.term() : 0;
    }

    @Override
    public String configuration(long seat) {
        if (!(duty.voter() instanceof Voter voter)
                || voter.seat() != seat
                || !Files.exists(voter.configurationFile())) {
            return "";
        }
        try {
            return Base64.getEncoder()
                    .encodeToString(Files.readAllBytes(voter.configurationFile()));
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.UNAVAILABLE,
                    "cannot read Raft's configuration: " + e.getMessage(),
                    e);
        }
    }

    @Override
    public Update follow(long position, Duration timeout) throws InterruptedException {
        replica.await(ledger -> ledger.position() > position, timeout);
        return replica.since(position);
    }
}
