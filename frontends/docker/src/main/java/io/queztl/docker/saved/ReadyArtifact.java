package io.queztl.docker.saved;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.Home;
import io.queztl.docker.image.StoredImages;
import io.queztl.guests.oci.ImageMetadata;
import io.queztl.guests.oci.RootDisk;
import io.queztl.images.disk.ImageFormat;
import io.queztl.store.snapshot.SavedContainer;
import io.queztl.store.snapshot.SnapshotArchive;
import io.queztl.store.snapshot.SnapshotManifest;
import io.queztl.store.vm.PendingFiles;
import io.queztl.vmm.config.AgentConfig;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.ShareConfig;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;

/**
 * A ready snapshot as one file, without the image's disk ({@code
 * docs/formats/saved-containers.md}).
 */
final class ReadyArtifact {
    private static final String NAMES =
            "snapshot\\.json|state|memory|disk[01]\\.qcow2|disk1\\.base\\.raw|volume\\d{1,3}|output|learnt-(name|address)";

    private static final String IMAGE_DISK = "disk0.base.layers";

    /** A run takes its folders and disks from its container, and never opens this. */
    private static final Path UNUSED = Path.of("/dev/null/unused");

    private ReadyArtifact() {}

    /** Packs a snapshot's folder. */
    static void pack(Path folder, Path file) throws IOException {
        if (!Files.exists(folder.resolve(IMAGE_DISK))) {
            throw new IOException(
                    "its image has an older format, or is on another file system; remove the image and pull it again");
        }
        SnapshotArchive.write(folder, NAMES, Files.newOutputStream(file));
    }

    /**
     * Makes the folder of a snapshot from an untrusted archive. Only the guest comes from there:
     * what its VM may use of the host is described anew, from the plan.
     *
     * @param folder must not exist
     */
    static void unpack(InputStream in, TwinPlan plan, Path folder) throws IOException {
        Home home = plan.container().home();
        Path vm = plan.container().vm().folder();
        ReadySize size = ReadySize.of(plan.spec());
        SnapshotArchive.read(
                in, folder, NAMES, SnapshotManifest.MAX_BYTES, name -> limit(name, plan.spec()));
        SnapshotManifest sent = SnapshotManifest.read(folder, home);
        if (!ReadySize.of(sent.spec()).suits(size)) {
            throw new IOException("it was made for another size of memory or disk");
        }
        new SnapshotManifest(
                        "t",
                        "",
                        sent.taken(),
                        sent.queztl(),
                        sent.piped(),
                        machine(plan.spec(), sent.spec()),
                        ImageMetadata.ofVm(vm),
                        false)
                .write(folder, Map.of(), home);
        RootDisk.linkLayers(vm, folder.resolve(IMAGE_DISK));
        // An overlay that is older than its backing file counts as damaged.
        Files.setLastModifiedTime(folder.resolve("disk0.qcow2"), FileTime.from(Instant.now()));
        List<String> faults = SnapshotManifest.faults(folder, home);
        if (!faults.isEmpty()) {
            throw new IOException(faults.getFirst());
        }
        SavedContainer.markFetched(folder);
        new SavedContainer(
                        null,
                        StoredImages.idOf(vm),
                        String.valueOf(((Guest.Image) plan.spec().guest()).hostName()),
                        List.of(),
                        plan.volumes().stream().map(ShareConfig::tag).toList(),
                        SavedContainer.checksumsOf(folder))
                .write(folder);
    }

    /** The reader checks the free space for disks and volumes. */
    private static long limit(String file, VmSpec spec) {
        return switch (file) {
            case "state" -> 256 << 20;
            case "output" -> 32 << 20;
            case "memory" -> spec.mostMemory() + (1L << 30);
            case "learnt-name", "learnt-address" -> 8 << 10;
            default -> Long.MAX_VALUE;
        };
    }

    /** Returns the plan's VM with the values that the twin's runner had chosen. */
    private static VmSpec machine(VmSpec plan, VmSpec sent) throws IOException {
        Iterator<DeviceConfig> own = plan.devices().iterator();
        List<DeviceConfig> devices = new ArrayList<>();
        for (DeviceConfig device : sent.devices()) {
            if (!(device instanceof DiskConfig disk)) {
                if (!own.hasNext()) {
                    throw otherDevices();
                }
                devices.add(device(own.next(), device));
            } else if (devices.isEmpty()) {
                devices.add(disk(ImageFormat.QCOW2, false, ""));
            } else if (disk.serial().equals(PendingFiles.SERIAL)) {
                devices.add(disk(ImageFormat.RAW, true, PendingFiles.SERIAL));
            } else {
                throw otherDevices();
            }
        }
        if (own.hasNext()) {
            throw otherDevices();
        }
        return ReadySize.of(sent).applyTo(plan).toBuilder().devices(devices).build();
    }

    private static DiskConfig disk(ImageFormat format, boolean readOnly, String serial) {
        return new DiskConfig(UNUSED.toString(), format, readOnly, serial, false, !readOnly, false);
    }

    private static DeviceConfig device(DeviceConfig own, DeviceConfig sent) throws IOException {
        return switch (own) {
            case AgentConfig _ when sent instanceof AgentConfig -> own;
            case NetConfig card when sent instanceof NetConfig other ->
                    new NetConfig(card.link(), other.mac(), card.mtu(), null);
            case ShareConfig share
                    when sent instanceof ShareConfig other
                            && other.protocol() instanceof ShareConfig.Protocol protocol ->
                    share.at(UNUSED)
                            .ownedBy(other.user(), other.group())
                            .with(other.fill(), protocol);
            default -> throw otherDevices();
        };
    }

    private static IOException otherDevices() {
        return new IOException("its VM has other devices than the container");
    }
}
