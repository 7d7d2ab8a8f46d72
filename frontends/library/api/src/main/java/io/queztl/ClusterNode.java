package io.queztl;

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
