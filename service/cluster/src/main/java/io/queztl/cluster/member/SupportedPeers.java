package io.queztl.cluster.member;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.QueztlVersion;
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
record SupportedPeers(Peers all, Function<String, @Nullable NodeHealth> health) implements Peers {
    @Override
    public <T> T service(String node, Class<T> type) {
        requireSupported(node, type);
        return all.service(node, type);
    }

    @Override
    public <T> T service(String node, Class<T> type, Duration timeout) {
        requireSupported(node, type);
        return all.service(node, type, timeout);
    }

    private void requireSupported(String node, Class<?> type) {
        if (!Vital.class.isAssignableFrom(type)
                && health.apply(node) instanceof NodeHealth last
                && QueztlVersion.isTooOld(last.version())) {
            throw new CommandException(
                    ErrorCode.UNAVAILABLE, QueztlVersion.refusal(node, last.version()));
        }
    }
}
