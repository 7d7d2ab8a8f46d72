package io.queztl.cluster.state;

import java.time.Duration;

/**
 * This member's time as the leader. A leader that was cut off or frozen may have been replaced
 * without knowing it; {@link ClusterStore#latest} and commits are not misled by that.
 *
 * @param term Raft's; two leaderships with the same term are the same
 * @param age how long this member has at least been the leader in that term
 */
public record Leadership(long term, Duration age) {}
