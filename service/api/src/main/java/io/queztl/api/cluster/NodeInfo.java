package io.queztl.api.cluster;

import java.util.Collections;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A member of a cluster. The components are the JSON keys of {@code queztl cluster status --json}
 * and of REST. Sizes are those of its last heartbeat, and 0 if there was none.
 *
 * @param role {@code leader}, {@code voter} or {@code listener}
 * @param reachable whether it answers heartbeats
 * @param drained whether new VMs avoid it
 * @param version its Queztl, if known
 * @param usedCpus the vCPUs of its running VMs
 * @param freeMemoryBytes the memory that new VMs can have
 * @param vms how many VMs run on it
 * @param labels those of {@code queztl cluster label}
 * @param problem why its data disk cannot be written; null if it can
 */
public record NodeInfo(
        String name,
        String address,
        String role,
        boolean reachable,
        boolean drained,
        @Nullable String version,
        int cpus,
        int usedCpus,
        long memoryBytes,
        long freeMemoryBytes,
        int vms,
        Map<String, String> labels,
        @Nullable String problem) {
    /** Sorts the labels. */
    public NodeInfo {
        labels = Collections.unmodifiableMap(new TreeMap<>(labels));
    }

    /** Creates a member without labels. */
    public NodeInfo(
            String name,
            String address,
            String role,
            boolean reachable,
            boolean drained,
            @Nullable String version,
            int cpus,
            int usedCpus,
            long memoryBytes,
            long freeMemoryBytes,
            int vms) {
        this(
                name,
                address,
                role,
                reachable,
                drained,
                version,
                cpus,
                usedCpus,
                memoryBytes,
                freeMemoryBytes,
                vms,
                Map.of(),
                null);
    }
}
