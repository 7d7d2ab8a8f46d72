package io.queztl.daemon;

import io.prometheus.metrics.model.snapshots.ClassicHistogramBuckets;
import io.prometheus.metrics.model.snapshots.CounterSnapshot;
import io.prometheus.metrics.model.snapshots.CounterSnapshot.CounterDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot.GaugeDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.HistogramSnapshot;
import io.prometheus.metrics.model.snapshots.HistogramSnapshot.HistogramDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshots;
import io.queztl.api.CheckpointInfo;
import io.queztl.api.HostUsage;
import io.queztl.api.control.Operation;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/** The metric families of {@code /metrics}. Dashboards depend on their names. */
final class MetricFamilies {
    private static final double NANOS = 1e9;

    /** The values of the section {@code jvm} that are gauges, not counters. */
    private static final Set<String> JVM_LEVELS =
            Set.of(
                    "metaspaceBytes",
                    "codeCacheBytes",
                    "heapBytes",
                    "classesLoaded",
                    "uptimeSeconds");

    private final GaugeSnapshot.Builder count = gauge("queztl_vms", "VMs by state");
    private final CounterSnapshot.Builder cpu =
            counter("queztl_vm_cpu_seconds", "CPU time of the VM's process");
    private final GaugeSnapshot.Builder resident =
            gauge("queztl_vm_resident_bytes", "Resident memory of the VM's process");
    private final GaugeSnapshot.Builder uptime =
            gauge("queztl_vm_uptime_seconds", "Time since the VM started");
    private final GaugeSnapshot.Builder checkpointAge =
            gauge("queztl_vm_checkpoint_age_seconds", "How much of its writes a failover can lose");
    private final GaugeSnapshot.Builder checkpointCopies =
            gauge("queztl_vm_checkpoint_copies", "Other nodes with a recent checkpoint of the VM");
    private final CounterSnapshot.Builder statistics =
            counter("queztl_vm_stats", "The counters of 'queztl stats'");
    private final GaugeSnapshot.Builder levels =
            gauge("queztl_vm_stats_current", "The gauges of 'queztl stats'");
    private final GaugeSnapshot.Builder deprecated =
            gauge(
                    "queztl_vm_counter",
                    "Deprecated: use queztl_vm_stats_total and queztl_vm_stats_current");
    private final CounterSnapshot.Builder gpuSeconds =
            counter("queztl_vm_gpu_seconds", "Time in which the GPU ran kernels");
    private final GaugeSnapshot.Builder gpuMemory =
            gauge("queztl_vm_gpu_memory_bytes", "Device memory that the guest has allocated");
    private final CounterSnapshot.Builder diskBytes =
            counter("queztl_vm_disk_bytes", "Bytes read and written, by disk");
    private final HistogramSnapshot.Builder diskSeconds =
            histogram("queztl_vm_disk_seconds", "Latency of disk requests");
    private final CounterSnapshot.Builder netBytes =
            counter(
                    "queztl_vm_network_bytes",
                    "Bytes sent and received by the guest, by interface");
    private final HistogramSnapshot.Builder netSeconds =
            histogram(
                    "queztl_vm_network_seconds",
                    "Time that packets waited for a rate limit or for the guest's buffers");

    static GaugeSnapshot.Builder gauge(String name, String help) {
        return GaugeSnapshot.builder().name(name).help(help);
    }

    static CounterSnapshot.Builder counter(String name, String help) {
        return CounterSnapshot.builder().name(name).help(help);
    }

    private static HistogramSnapshot.Builder histogram(String name, String help) {
        return HistogramSnapshot.builder().name(name).help(help);
    }

    static GaugeDataPointSnapshot point(Labels labels, Number value) {
        return GaugeDataPointSnapshot.builder().labels(labels).value(value.doubleValue()).build();
    }

    static CounterDataPointSnapshot total(Labels labels, double value) {
        return CounterDataPointSnapshot.builder().labels(labels).value(value).build();
    }

    void states(Map<Labels, Integer> states) {
        states.forEach((labels, n) -> count.dataPoint(point(labels, n)));
    }

    synchronized void usage(Labels vm, HostUsage usage, long uptimeSeconds) {
        cpu.dataPoint(total(vm, usage.cpuSeconds()));
        resident.dataPoint(point(vm, usage.residentBytes()));
        uptime.dataPoint(point(vm, uptimeSeconds));
    }

    void checkpoint(Labels vm, CheckpointInfo checkpoint) {
        checkpointCopies.dataPoint(point(vm, checkpoint.nodes().size()));
        if (checkpoint.ageSeconds() instanceof Long age) {
            checkpointAge.dataPoint(point(vm, age));
        }
    }

    synchronized void counters(Labels vm, Operation.Counters all) {
        Map<String, Number> gpu = all.sections().get("gpu");
        if (gpu != null) {
            gpuSeconds.dataPoint(total(vm, gpu.getOrDefault("busyNanos", 0).doubleValue() / NANOS));
            gpuMemory.dataPoint(point(vm, gpu.getOrDefault("memoryBytes", 0)));
        }
        all.sections()
                .forEach((section, values) ->
                        values.forEach((name, value) -> statistic(vm, section, name, value)));
    }

    private void statistic(Labels vm, String section, String name, Number value) {
        Labels labels = vm.merge(Labels.of("section", section, "name", name));
        deprecated.dataPoint(point(labels, value));
        if (section.equals("userPages")
                || section.equals("gpu") && name.endsWith("Bytes")
                || section.equals("jvm") && JVM_LEVELS.contains(name)) {
            levels.dataPoint(point(labels, value));
        } else {
            statistics.dataPoint(total(labels, Math.max(0, value.doubleValue())));
        }
    }

    synchronized void traffic(Labels vm, Operation.TrafficState all) {
        List<Double> bounds =
                Stream.concat(
                                all.boundsNanos().stream().map(nanos -> nanos / NANOS),
                                Stream.of(Double.POSITIVE_INFINITY))
                        .toList();
        for (Operation.Way way : all.ways()) {
            boolean disk = way.device().startsWith("disk");
            Labels labels = vm.merge(Labels.of("device", way.device(), "operation", way.way()));
            (disk ? diskBytes : netBytes).dataPoint(total(labels, way.bytes()));
            (disk ? diskSeconds : netSeconds)
                    .dataPoint(
                            HistogramDataPointSnapshot.builder()
                                    .labels(labels)
                                    .sum(way.nanos() / NANOS)
                                    .classicHistogramBuckets(
                                            ClassicHistogramBuckets.of(bounds, way.counts()))
                                    .build());
        }
    }

    MetricSnapshots snapshots() {
        return MetricSnapshots.of(
                count.build(),
                cpu.build(),
                resident.build(),
                uptime.build(),
                checkpointAge.build(),
                checkpointCopies.build(),
                statistics.build(),
                levels.build(),
                deprecated.build(),
                gpuSeconds.build(),
                gpuMemory.build(),
                diskBytes.build(),
                diskSeconds.build(),
                netBytes.build(),
                netSeconds.build());
    }
}
