package io.queztl.cluster.member;

/**
 * What a member reported in its last heartbeat.
 *
 * @param version its Queztl
 * @param usedCpus the vCPUs of its running VMs
 * @param freeMemoryBytes the memory that new VMs can have
 * @param vms how many VMs run on it
 */
public record NodeHealth(
        String version, int cpus, int usedCpus, long memoryBytes, long freeMemoryBytes, int vms) {}
