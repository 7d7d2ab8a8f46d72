package io.queztl.cluster.member;

import io.queztl.cluster.raft.RaftReport;

/** What a member tells each other member once a second. It is not written to the log. */
public record Heartbeat(NodeHealth health, RaftReport raft) {
    /** The service that returns it. */
    public interface HeartbeatService {
        /** Returns this member's heartbeat to the member of a name. */
        Heartbeat beat(String caller) throws InterruptedException;
    }
}
