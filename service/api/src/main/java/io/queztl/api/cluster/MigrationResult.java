package io.queztl.api.cluster;

import org.jspecify.annotations.Nullable;

/**
 * A completed migration, or a passed check. The components are the JSON keys of {@code queztl
 * migrate --json} and of REST.
 *
 * @param source the node's name; null without a cluster
 * @param target the node's name; null without a cluster
 * @param live whether the VM was running
 * @param downtimeMicros how long the guest was paused
 * @param anchoredConnections connections to the outside that the source still relays
 */
public record MigrationResult(
        String vm,
        @Nullable String source,
        @Nullable String target,
        boolean live,
        long totalMillis,
        long downtimeMicros,
        long sentBytes,
        int rounds,
        int anchoredConnections) {
    /** Returns the result of a migration within one node, with that node's name. */
    public MigrationResult within(String node) {
        return new MigrationResult(
                vm,
                node,
                node,
                live,
                totalMillis,
                downtimeMicros,
                sentBytes,
                rounds,
                anchoredConnections);
    }
}
