package io.queztl.cluster.member;

import io.queztl.api.rpc.RpcServer;
import io.queztl.base.files.Home;
import io.queztl.base.process.NodeLog;
import io.queztl.cluster.peer.Peers;
import io.queztl.cluster.state.ClusterStore;
import io.queztl.node.LocalNode;
import java.time.Duration;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * What a member's parts work with.
 *
 * @param self this member's name
 * @param local the VMs of this node
 * @param peerServer where a part adds the services that other members call
 * @param health returns a member's last heartbeat, or null if it is silent
 * @param timeScale what time limits are multiplied by: {@code QUEZTL_CLUSTER_TIME_SCALE}, or 1
 * @param log writes a line to the daemon's log
 */
public record Cluster(
        String self,
        LocalNode local,
        ClusterStore store,
        Peers peers,
        RpcServer peerServer,
        Function<String, @Nullable NodeHealth> health,
        double timeScale,
        NodeLog log,
        VmShares shares) {
    /** Returns the folders and settings of this node. */
    public Home home() {
        return local.home();
    }

    /** Returns a time limit, stretched by the time scale. */
    public Duration scaled(Duration limit) {
        return Duration.ofMillis(Math.round(limit.toMillis() * timeScale));
    }
}
