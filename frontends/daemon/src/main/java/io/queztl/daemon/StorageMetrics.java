package io.queztl.daemon;

import static io.queztl.daemon.MetricFamilies.gauge;
import static io.queztl.daemon.MetricFamilies.point;

import io.prometheus.metrics.model.snapshots.GaugeSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import io.queztl.api.backup.ScheduleInfo;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.store.backup.StoredSchedule;
import io.queztl.store.vm.VmStore;
import java.io.File;
import java.time.Duration;
import java.time.Instant;
import java.util.List;

/** The metrics of this node's data disk and backup schedules. Alert rules depend on their names. */
final class StorageMetrics {
    private StorageMetrics() {}

    static List<MetricSnapshot> of(Home home) {
        GaugeSnapshot.Builder failed =
                gauge("queztl_backup_failed", "1 if the last scheduled backup has failed");
        GaugeSnapshot.Builder age =
                gauge(
                        "queztl_backup_age_seconds",
                        "Age of the last scheduled backup; infinite before the first");
        GaugeSnapshot.Builder interval =
                gauge("queztl_backup_interval_seconds", "Scheduled time between two backups");
        for (ScheduleInfo each : StoredSchedule.list(VmStore.of(home))) {
            Labels vm = Labels.of("vm", each.vm(), "id", each.id());
            failed.dataPoint(point(vm, each.problem() == null ? 0 : 1));
            interval.dataPoint(point(vm, each.everySeconds()));
            age.dataPoint(
                    point(
                            vm,
                            each.succeeded() instanceof Instant last
                                    ? (double) Duration.between(last, Instant.now()).toSeconds()
                                    : Double.POSITIVE_INFINITY));
        }
        File vms = DataFolder.of(home).resolve("vms").toFile();
        File data = vms.exists() ? vms : DataFolder.of(home).toFile();
        return List.of(
                failed.build(),
                age.build(),
                interval.build(),
                gauge("queztl_data_disk_bytes", "Size of the file system with this node's VMs")
                        .dataPoint(point(Labels.EMPTY, data.getTotalSpace()))
                        .build(),
                gauge("queztl_data_disk_free_bytes", "Free space on that file system")
                        .dataPoint(point(Labels.EMPTY, data.getUsableSpace()))
                        .build());
    }
}
