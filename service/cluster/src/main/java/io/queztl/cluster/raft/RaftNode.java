package io.queztl.cluster.raft;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.base.process.NodeLog;
import io.queztl.base.tls.MutualTls;
import io.queztl.cluster.peer.Peers;
import io.queztl.cluster.replica.LedgerFile;
import io.queztl.cluster.replica.Replica;
import java.nio.file.Path;
import java.time.Duration;

/**
 * What this package needs of a member.
 *
 * @param cluster the cluster's id
 * @param folder the member's cluster folder
 * @param tls trusts the members
 * @param timeScale what time limits are multiplied by
 */
public record RaftNode(
        String cluster,
        String name,
        NodeAddress address,
        AddressBook addresses,
        Path folder,
        MutualTls tls,
        Replica replica,
        LedgerFile file,
        Peers peers,
        Liveness liveness,
        double timeScale,
        NodeLog log) {
    /** Returns a time limit, stretched by the time scale. */
    public Duration scaled(long millis) {
        return Duration.ofMillis(Math.round(millis * timeScale));
    }
}
