package io.queztl.cluster.backup;

import io.queztl.api.needs.Action;
import io.queztl.api.resource.VolumeInfo;
import io.queztl.api.spec.DiskVolumes;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.SharedRoot;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.api.spec.VolumePaths;
import io.queztl.base.files.Home;
import io.queztl.cluster.checkpoint.CheckpointPlan;
import io.queztl.cluster.migration.FolderSurvey;
import io.queztl.guests.oci.ImageMetadata;
import io.queztl.guests.oci.RbdMetadata;
import io.queztl.images.disk.Ceph;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.RbdName;
import io.queztl.node.LocalNode;
import io.queztl.store.backup.StoredSchedule;
import io.queztl.store.checkpoint.Checkpoint;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.volume.VolumeStore;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Adds a VM's disks in Ceph to the plan of its local files. They are restored as local disks. */
final class BackupPlan {
    /** The part that is a root disk from Ceph; a restore gives it an empty overlay. */
    static final String SHARED_ROOT = "root.raw";

    private BackupPlan() {}

    static CheckpointPlan of(LocalNode node, StoredVm vm) throws IOException {
        Home home = node.home();
        VmSpec stored = VmSpecJson.read(vm.description(), home);
        DiskConfig root = SharedRoot.of(stored);
        if (root != null
                && stored.guest() instanceof Guest.Image
                && ImageMetadata.ofVm(vm.folder()).isEmpty()) {
            ImageMetadata.write(
                    RbdMetadata.read(new Ceph(home.environment()), RbdName.parse(root.location())),
                    vm.folder());
        }
        CheckpointPlan local = CheckpointPlan.of(node, vm, Action.BACK_UP);
        List<CheckpointPlan.Item> items = new ArrayList<>(local.items());
        // It has the password of the place.
        items.removeIf(item ->
                item.target().kind() == Checkpoint.Kind.FILE
                        && item.target().name().equals(StoredSchedule.FILE));
        if (root != null) {
            items.add(item(Checkpoint.Kind.DISK, SHARED_ROOT, Map.of(), root));
        }
        VmSpec spec = SharedRoot.with(local.spec(), null);
        List<DeviceConfig> devices = new ArrayList<>(spec.devices());
        for (int i = 0; i < devices.size(); i++) {
            if (devices.get(i) instanceof DiskConfig disk
                    && disk.format() == ImageFormat.RBD
                    && !disk.readOnly()) {
                String location = FolderSurvey.ATTACHED + "rbd" + i + ".raw";
                if (DiskVolumes.name(disk, home) instanceof String name
                        && VolumeStore.of(home).find(name) instanceof VolumeInfo volume) {
                    location = VolumePaths.disk(home, name).toString();
                    items.add(item(Checkpoint.Kind.VOLUME, name, volume.labels(), disk));
                } else {
                    items.add(item(Checkpoint.Kind.DISK, location, Map.of(), disk));
                }
                devices.set(
                        i,
                        new DiskConfig(
                                location,
                                ImageFormat.RAW,
                                false,
                                disk.serial(),
                                disk.writeThrough(),
                                false,
                                false));
            }
        }
        return new CheckpointPlan(
                spec.with(null, spec.guest(), devices),
                local.metadata(),
                local.needsImage(),
                local.contents(),
                items,
                local.warnings());
    }

    private static CheckpointPlan.Item item(
            Checkpoint.Kind kind, String name, Map<String, String> labels, DiskConfig disk) {
        return new CheckpointPlan.Item(
                new Checkpoint.Target(kind, name, ImageFormat.RAW, null, labels),
                disk.location(),
                false);
    }
}
