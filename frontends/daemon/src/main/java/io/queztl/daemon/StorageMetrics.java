package io.queztl.daemon;

import static io.queztl.daemon.MetricFamilies.gauge;
import static io.queztl.daemon.MetricFamilies.point;

import io.prometheus.metrics.model.snapshots.GaugeSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import io.queztl.api.backup.ScheduleInfo;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.cluster.backup.Target;
import io.queztl.store.backup.BackupResults;
import io.queztl.store.vm.VmStore;
import java.io.File;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** The metrics of backups, and of this node's data disk. Alert rules depend on their names. */
final class StorageMetrics {
    /** How far the clocks of members may differ. */
    private static final long SKEW_SECONDS = 3600;

    private StorageMetrics() {}

    static List<MetricSnapshot> of(Home home, List<ScheduleInfo> schedules) {
        GaugeSnapshot.Builder failed = gauge(Metric.BACKUP_FAILED);
        GaugeSnapshot.Builder age = gauge(Metric.BACKUP_AGE_SECONDS);
        GaugeSnapshot.Builder interval = gauge(Metric.BACKUP_INTERVAL_SECONDS);
        GaugeSnapshot.Builder verified = gauge(Metric.BACKUP_VERIFIED_AGE_SECONDS);
        for (ScheduleInfo each : schedules) {
            Labels labels =
                    Labels.of(
                            "vm",
                            each.vm(),
                            "id",
                            each.id(),
                            "schedule",
                            Objects.toString(each.schedule(), ""));
            failed.dataPoint(point(labels, each.problem() == null ? 0 : 1));
            interval.dataPoint(point(labels, each.everySeconds()));
            age.dataPoint(point(labels, age(each.succeeded())));
            if (each.verifyEverySeconds() != null) {
                verified.dataPoint(point(labels, age(each.verified())));
            }
        }
        File vms = DataFolder.of(home).resolve("vms").toFile();
        File data = vms.exists() ? vms : DataFolder.of(home).toFile();
        return List.of(
                failed.build(),
                age.build(),
                interval.build(),
                verified.build(),
                newest(home),
                gauge(Metric.DATA_DISK_BYTES)
                        .dataPoint(point(Labels.EMPTY, data.getTotalSpace()))
                        .build(),
                gauge(Metric.DATA_DISK_FREE_BYTES)
                        .dataPoint(point(Labels.EMPTY, data.getUsableSpace()))
                        .build());
    }

    private static MetricSnapshot newest(Home home) {
        GaugeSnapshot.Builder newest = gauge(Metric.BACKUP_NEWEST_AGE_SECONDS);
        Map<String, Instant> taken = BackupResults.read(home).newest();
        for (Target vm : Target.of(VmStore.of(home))) {
            if (!vm.optional()) {
                newest.dataPoint(
                        point(Labels.of("vm", vm.name(), "id", vm.id()), age(taken.get(vm.id()))));
            }
        }
        return newest.build();
    }

    /** A time in the future says nothing: the clock was wrong. */
    private static double age(@Nullable Instant time) {
        long seconds = time == null ? 0 : Duration.between(time, Instant.now()).toSeconds();
        return time == null || seconds < -SKEW_SECONDS
                ? Double.POSITIVE_INFINITY
                : (double) Math.max(0, seconds);
    }
}
