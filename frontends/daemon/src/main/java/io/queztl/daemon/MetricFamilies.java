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

    private final GaugeSnapshot.Builder count = gauge(Metric.VMS);
    private final CounterSnapshot.Builder cpu = counter(Metric.VM_CPU_SECONDS);
    private final GaugeSnapshot.Builder resident = gauge(Metric.VM_RESIDENT_BYTES);
    private final GaugeSnapshot.Builder uptime = gauge(Metric.VM_UPTIME_SECONDS);
    private final GaugeSnapshot.Builder checkpointAge = gauge(Metric.VM_CHECKPOINT_AGE_SECONDS);
    private final GaugeSnapshot.Builder checkpointCopies = gauge(Metric.VM_CHECKPOINT_COPIES);
    private final CounterSnapshot.Builder statistics = counter(Metric.VM_STATS);
    private final GaugeSnapshot.Builder levels = gauge(Metric.VM_STATS_CURRENT);
    private final CounterSnapshot.Builder gpuSeconds = counter(Metric.VM_GPU_SECONDS);
    private final GaugeSnapshot.Builder gpuMemory = gauge(Metric.VM_GPU_MEMORY_BYTES);
    private final CounterSnapshot.Builder diskBytes = counter(Metric.VM_DISK_BYTES);
    private final HistogramSnapshot.Builder diskSeconds = histogram(Metric.VM_DISK_SECONDS);
    private final CounterSnapshot.Builder netBytes = counter(Metric.VM_NETWORK_BYTES);
    private final HistogramSnapshot.Builder netSeconds = histogram(Metric.VM_NETWORK_SECONDS);

    static GaugeSnapshot.Builder gauge(Metric metric) {
        return GaugeSnapshot.builder().name(metric.family()).help(metric.help());
    }

    static CounterSnapshot.Builder counter(Metric metric) {
        return CounterSnapshot.builder().name(metric.family()).help(metric.help());
    }

    private static HistogramSnapshot.Builder histogram(Metric metric) {
        return HistogramSnapshot.builder().name(metric.family()).help(metric.help());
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
                gpuSeconds.build(),
                gpuMemory.build(),
                diskBytes.build(),
                diskSeconds.build(),
                netBytes.build(),
                netSeconds.build());
    }
}
