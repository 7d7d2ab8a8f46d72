package io.queztl.cluster.state;

import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Where the flushed writes of a VM are: each is on its own node and, unless it is {@code alone}, on
 * at least one of the {@code nodes}. So a failover has to ask all of those.
 *
 * @param generation grows with each change
 * @param epoch the VM's at that time
 * @param writer the fingerprint of the process that may send its changes; null if the VM has
 *     stopped, and each of the nodes has all of them
 * @param nodes none until a holder has had all changes; no flush has relied on one until then
 * @param alone whether flushes may have completed without another node
 */
public record Quorum(
        long generation, long epoch, @Nullable String writer, List<String> nodes, boolean alone) {
    /** The state version that has quorums. */
    public static final int VERSION = 5;

    /** Sorts the list. */
    public Quorum {
        nodes = nodes.stream().sorted().distinct().toList();
    }

    /** Returns whether a failover can keep all flushed writes. */
    public boolean isLossless() {
        return !alone && !nodes.isEmpty();
    }

    /**
     * Returns why a failover may lose flushed writes that it should keep, as a clause; otherwise
     * null.
     *
     * @param available the nodes whose copies it can use
     */
    public @Nullable String shortfall(Predicate<String> available) {
        if (alone) {
            return "its last flushed writes may be on its own node only";
        }
        List<String> missing = nodes.stream().filter(available.negate()).toList();
        return missing.isEmpty() || writer == null && missing.size() < nodes.size()
                ? null
                : "its last flushed writes may be only on node '%s', whose copy cannot be reached"
                        .formatted(String.join("' or '", missing));
    }
}
