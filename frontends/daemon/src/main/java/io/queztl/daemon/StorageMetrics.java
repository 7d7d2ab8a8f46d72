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
        GaugeSnapshot.Builder failed =
                gauge("queztl_backup_failed", "1 if a schedule has a problem");
        GaugeSnapshot.Builder age =
                gauge(
                        "queztl_backup_age_seconds",
                        "Age of the last scheduled backup; infinite before the first");
        GaugeSnapshot.Builder interval =
                gauge("queztl_backup_interval_seconds", "Scheduled time between two backups");
        GaugeSnapshot.Builder verified =
                gauge(
                        "queztl_backup_verified_age_seconds",
                        "Time since a schedule found the backups intact; infinite before that");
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
                gauge("queztl_data_disk_bytes", "Size of the file system with this node's VMs")
                        .dataPoint(point(Labels.EMPTY, data.getTotalSpace()))
                        .build(),
                gauge("queztl_data_disk_free_bytes", "Free space on that file system")
                        .dataPoint(point(Labels.EMPTY, data.getUsableSpace()))
                        .build());
    }

    private static MetricSnapshot newest(Home home) {
        GaugeSnapshot.Builder newest =
                gauge(
                        "queztl_backup_newest_age_seconds",
                        "Age of the last backup that this node took of its VM; infinite if none");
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
