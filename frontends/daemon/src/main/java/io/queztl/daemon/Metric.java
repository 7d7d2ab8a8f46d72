package io.queztl.daemon;

import java.util.List;
import java.util.Locale;

/**
 * The metrics of {@code /metrics}. Dashboards and alert rules depend on the constants' names, and
 * {@code docs/reference/metrics.md} is generated from this table.
 */
public enum Metric {
    VMS(Type.GAUGE, "state node", "VMs by state"),
    VM_CPU_SECONDS(Type.COUNTER, "vm id node", "CPU time of the VM's process"),
    VM_RESIDENT_BYTES(Type.GAUGE, "vm id node", "Resident memory of the VM's process"),
    VM_UPTIME_SECONDS(Type.GAUGE, "vm id node", "Time since the VM started"),
    VM_CHECKPOINT_AGE_SECONDS(
            Type.GAUGE,
            "vm id node",
            "Age of the failover checkpoint of a VM with --ha: unless it is synchronous, how much of its writes a failover can lose"),
    VM_CHECKPOINT_COPIES(
            Type.GAUGE, "vm id node", "Other nodes with a recent checkpoint of the VM"),
    VM_STATS(Type.COUNTER, "vm id node section name", "The counters of 'queztl stats'"),
    VM_STATS_CURRENT(Type.GAUGE, "vm id node section name", "The gauges of 'queztl stats'"),
    VM_GPU_SECONDS(Type.COUNTER, "vm id node", "Time in which the GPU ran kernels"),
    VM_GPU_MEMORY_BYTES(Type.GAUGE, "vm id node", "Device memory that the guest has allocated"),
    VM_DISK_BYTES(Type.COUNTER, "vm id node device operation", "Bytes read and written, by disk"),
    VM_DISK_SECONDS(Type.HISTOGRAM, "vm id node device operation", "Latency of disk requests"),
    VM_NETWORK_BYTES(
            Type.COUNTER,
            "vm id node device operation",
            "Bytes sent and received by the guest, by interface"),
    VM_NETWORK_SECONDS(
            Type.HISTOGRAM,
            "vm id node device operation",
            "Time that packets waited for a rate limit or for the guest's buffers"),
    BACKUP_FAILED(Type.GAUGE, "vm id schedule", "1 if a schedule has a problem"),
    BACKUP_AGE_SECONDS(
            Type.GAUGE,
            "vm id schedule",
            "Age of the last scheduled backup; infinite before the first"),
    BACKUP_INTERVAL_SECONDS(Type.GAUGE, "vm id schedule", "Scheduled time between two backups"),
    BACKUP_VERIFIED_AGE_SECONDS(
            Type.GAUGE,
            "vm id schedule",
            "Time since a schedule found the backups intact; infinite before that"),
    DATA_DISK_BYTES(Type.GAUGE, "", "Size of the file system with this node's VMs"),
    DATA_DISK_FREE_BYTES(Type.GAUGE, "", "Free space on the file system with this node's VMs"),
    BACKUP_NEWEST_AGE_SECONDS(
            Type.GAUGE,
            "vm id",
            "Age of the last backup that this node took of its VM; infinite if none"),
    CLUSTER_MEMBERS(Type.GAUGE, "", "Nodes of the cluster"),
    CLUSTER_QUORUM(Type.GAUGE, "", "1 if changes are possible"),
    CLUSTER_MIGRATING_VMS(Type.GAUGE, "", "Migrations between nodes that are in progress"),
    CLUSTER_MIGRATIONS(
            Type.COUNTER,
            "",
            "Migrations between nodes that have completed since this daemon started"),
    CLUSTER_FAILING_OVER_VMS(Type.GAUGE, "", "VMs that are failing over, or waiting to"),
    CLUSTER_FAILOVERS(Type.COUNTER, "", "Failovers that have completed since this daemon started"),
    NODE_UP(Type.GAUGE, "node", "1 if the node answers"),
    NODE_LEADER(Type.GAUGE, "node", "1 for the leader"),
    NODE_DRAINED(Type.GAUGE, "node", "1 if the node gets no new VMs"),
    NODE_CPUS(Type.GAUGE, "node", "CPUs of the host"),
    NODE_VCPUS(Type.GAUGE, "node", "vCPUs of the running VMs"),
    NODE_MEMORY_BYTES(Type.GAUGE, "node", "Memory of the host"),
    NODE_FREE_MEMORY_BYTES(Type.GAUGE, "node", "Memory for new VMs"),
    GROUP_STATE(Type.GAUGE, "group state", "1 for the state of the group"),
    GROUP_MEMBERS(
            Type.GAUGE, "group phase", "The group's VMs by phase: starting, serving or draining"),
    GROUP_DESIRED_MEMBERS(Type.GAUGE, "group", "VMs that the autoscaler requests"),
    GROUP_MIN_MEMBERS(Type.GAUGE, "group", "The fewest VMs"),
    GROUP_MAX_MEMBERS(Type.GAUGE, "group", "The most VMs"),
    GROUP_REVISION(Type.GAUGE, "group", "The latest revision"),
    GROUP_FAILURES(Type.GAUGE, "group", "Failed VMs since the group was last healthy"),
    GROUP_CPU_PERCENT(Type.GAUGE, "group", "Average CPU use of the group's VMs"),
    GROUP_CPU_TARGET_PERCENT(Type.GAUGE, "group", "CPU use that the autoscaler aims at");

    /** Prometheus's types. */
    public enum Type {
        COUNTER,
        GAUGE,
        HISTOGRAM
    }

    private final Type type;
    private final String labels;
    private final String help;

    Metric(Type type, String labels, String help) {
        this.type = type;
        this.labels = labels;
        this.help = help;
    }

    String family() {
        return "queztl_" + name().toLowerCase(Locale.ROOT);
    }

    /** The name that a scrape shows. */
    public String exposedName() {
        return type == Type.COUNTER ? family() + "_total" : family();
    }

    /** How its values are to be read. */
    public Type type() {
        return type;
    }

    /** The names of its labels in a cluster. */
    public List<String> labels() {
        return labels.isEmpty() ? List.of() : List.of(labels.split(" "));
    }

    /** What it measures. */
    public String help() {
        return help;
    }
}
