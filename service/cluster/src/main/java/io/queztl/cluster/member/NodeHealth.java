package io.queztl.cluster.member;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What a member reported in its last heartbeat.
 *
 * @param version its Queztl
 * @param usedCpus the vCPUs of its running VMs
 * @param freeMemoryBytes the memory that new VMs can have
 * @param vms how many VMs run on it
 * @param problem why its data disk cannot be written; null if it can
 * @param unheard the members that it has not heard from since its daemon started
 */
public record NodeHealth(
        String version,
        int cpus,
        int usedCpus,
        long memoryBytes,
        long freeMemoryBytes,
        int vms,
        @Nullable String problem,
        List<String> unheard) {
    /** Creates the health of a member that has only sizes to report. */
    public NodeHealth(
            String version,
            int cpus,
            int usedCpus,
            long memoryBytes,
            long freeMemoryBytes,
            int vms) {
        this(version, cpus, usedCpus, memoryBytes, freeMemoryBytes, vms, null, List.of());
    }

    NodeHealth with(@Nullable String otherProblem, List<String> otherUnheard) {
        return new NodeHealth(
                version,
                cpus,
                usedCpus,
                memoryBytes,
                freeMemoryBytes,
                vms,
                otherProblem,
                otherUnheard);
    }
}
