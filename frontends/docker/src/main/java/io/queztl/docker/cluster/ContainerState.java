package io.queztl.docker.cluster;

import java.time.Instant;

/**
 * What streams, waits and filters need to know of a container on any node.
 *
 * @param user the default user of its programs; empty for the image's
 * @param terminal whether it has a terminal, whose output is not multiplexed
 * @param openStdin whether clients can attach to its input
 * @param stdinOnce whether its input ends with that of the first client
 * @param recorded whether its output is stored with times and streams
 * @param runs how often it has been started
 * @param exitStatus of its last run; 0 if there is none
 */
public record ContainerState(
        String id,
        String name,
        Instant created,
        String user,
        boolean terminal,
        boolean openStdin,
        boolean stdinOnce,
        boolean recorded,
        boolean running,
        long runs,
        int exitStatus) {
    /** How many of its runs have ended. */
    public long endedRuns() {
        return runs - (running ? 1 : 0);
    }
}
