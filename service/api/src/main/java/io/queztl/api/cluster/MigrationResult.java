package io.queztl.api.cluster;

import java.util.List;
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
 * @param warnings what the migration changes for the VM, in clauses without a full stop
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
        int anchoredConnections,
        List<String> warnings) {
    /** Creates a result without warnings. */
    public MigrationResult(
            String vm,
            @Nullable String source,
            @Nullable String target,
            boolean live,
            long totalMillis,
            long downtimeMicros,
            long sentBytes,
            int rounds,
            int anchoredConnections) {
        this(
                vm,
                source,
                target,
                live,
                totalMillis,
                downtimeMicros,
                sentBytes,
                rounds,
                anchoredConnections,
                List.of());
    }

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
