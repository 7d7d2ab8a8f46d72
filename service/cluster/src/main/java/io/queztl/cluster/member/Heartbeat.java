package io.queztl.cluster.member;

import io.queztl.cluster.raft.RaftReport;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What a member tells each other member once a second. It is not written to the log.
 *
 * @param hears the other members that answer it
 * @param witnessed the highest {@link RaftReport#logged} that it has seen of the caller
 */
public record Heartbeat(
        NodeHealth health, RaftReport raft, List<String> hears, @Nullable Long witnessed) {
    /** The service that returns it. */
    public interface HeartbeatService {
        /** Returns this member's heartbeat to the member of a name. */
        Heartbeat beat(String caller) throws InterruptedException;
    }
}
