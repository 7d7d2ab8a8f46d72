package io.queztl.api.cluster;

import io.queztl.api.task.Warnings;
import java.util.List;
import java.util.Locale;
import java.util.function.Consumer;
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
                anchoredConnections,
                warnings);
    }

    /** Describes the migration, or only its check, without a full stop. */
    public String summary(boolean check) {
        if (check) {
            return "%s can migrate to %s".formatted(vm, target == null ? "a new process" : target);
        }
        return String.format(
                Locale.ROOT,
                "%s migrated %s in %.1f s: %.1f MiB sent, %s",
                vm,
                leavesNode() ? "from %s to %s".formatted(source, target) : "to a new process",
                totalMillis / 1000.0,
                sentBytes / (double) (1 << 20),
                live
                        ? String.format(Locale.ROOT, "downtime %.1f ms", downtimeMicros / 1000.0)
                        : "not running");
    }

    private boolean leavesNode() {
        return target != null && !target.equals(source);
    }

    /** Reports its {@link Warnings} as lines of progress. */
    public void warn(Consumer<String> progress) {
        warnOfChanges(progress);
        if (source != null && leavesNode()) {
            warnOfRelay(source, anchoredConnections, progress);
        }
    }

    void warnOfChanges(Consumer<String> progress) {
        warnings.forEach(
                change -> Warnings.to(progress).accept("VM '%s': %s".formatted(vm, change)));
    }

    static void warnOfRelay(String node, int connections, Consumer<String> progress) {
        if (connections > 0) {
            Warnings.to(progress)
                    .accept(
                            "%s still relays %d open %s to the outside; switching it off resets %s"
                                    .formatted(
                                            node,
                                            connections,
                                            connections == 1 ? "connection" : "connections",
                                            connections == 1 ? "that connection" : "them"));
        }
    }
}
