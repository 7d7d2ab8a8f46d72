package io.queztl.cluster.member;

import io.queztl.api.rpc.RpcClient;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.QueztlVersion;
import io.queztl.base.files.Home;
import io.queztl.cluster.peer.Peers;
import java.time.Duration;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The peers as a daemon's parts see them: a member from before the previous release is unavailable.
 * Raft and heartbeats bypass this, so such a member keeps its vote, and its VMs do not fail over.
 *
 * @param health returns a member's last heartbeat, or null if it is silent
 */
record SupportedPeers(Home home, Peers all, Function<String, @Nullable NodeHealth> health)
        implements Peers {
    @Override
    public <T> T service(String node, Class<T> type) {
        return refusing(node, type) instanceof T refusing ? refusing : all.service(node, type);
    }

    @Override
    public <T> T service(String node, Class<T> type, Duration timeout) {
        return refusing(node, type) instanceof T refusing
                ? refusing
                : all.service(node, type, timeout);
    }

    /**
     * Returns a service whose calls fail, as those to a silent member do; null if it may be called.
     */
    private <T> @Nullable T refusing(String node, Class<T> type) {
        if (Vital.class.isAssignableFrom(type)
                || !(health.apply(node) instanceof NodeHealth last)
                || !QueztlVersion.isTooOld(last.version())) {
            return null;
        }
        RpcClient.Connector refusal =
                _ -> {
                    throw new CommandException(
                            ErrorCode.UNAVAILABLE, QueztlVersion.refusal(node, last.version()));
                };
        return new RpcClient(home, node, refusal).proxy(type, Duration.ZERO);
    }
}
