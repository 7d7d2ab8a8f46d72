package io.queztl;

/**
 * A member of a cluster. Sizes are those of its last heartbeat, and 0 if there was none.
 *
 * @param local whether it is the host that was asked
 * @param reachable whether it answers
 * @param drained whether new VMs avoid it
 * @param usedCpus the vCPUs of its running VMs
 * @param freeMemoryBytes the memory that new VMs can have
 * @param vms how many VMs run on it
 */
public record ClusterNode(
        String name,
        String address,
        boolean local,
        boolean leader,
        boolean reachable,
        boolean drained,
        int cpus,
        int usedCpus,
        long memoryBytes,
        long freeMemoryBytes,
        int vms) {}
