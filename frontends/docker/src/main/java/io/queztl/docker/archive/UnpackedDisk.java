package io.queztl.docker.archive;

import io.queztl.api.VmDefinition;
import io.queztl.api.spec.ContainerSetup;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.HealthCheckSpec;
import io.queztl.api.spec.ImageOverrides;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.Volume;
import io.queztl.docker.container.Container;
import io.queztl.docker.container.MountPoint;
import io.queztl.docker.container.TemporaryNode;
import io.queztl.docker.http.DockerException;
import io.queztl.guests.oci.ImageMetadata;
import io.queztl.guests.oci.RootDisk;
import io.queztl.images.disk.ImageFormat;
import io.queztl.store.vm.OutputLog;
import io.queztl.store.vm.PendingFiles;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import io.queztl.vmm.config.DiskConfig;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * The disk of a stopped container as its next start will leave it, with the files that were copied
 * in. A temporary VM unpacks them onto an overlay, so the container stays as it is.
 */
final class UnpackedDisk {
    private static final Duration LIMIT = Duration.ofMinutes(30);

    private UnpackedDisk() {}

    /**
     * Returns the disk.
     *
     * @param folder receives its files
     */
    static DiskConfig create(Container container, Path folder) throws DockerException, IOException {
        try (TemporaryNode place = new TemporaryNode(container.home(), folder)) {
            StoredVm original = container.vm();
            StoredVm vm =
                    place.node()
                            .create(
                                    VmDefinition.of(spec(container, folder))
                                            .withHealth(HealthCheckSpec.DISABLED)
                                            .withFolder(Path.of("/")),
                                    VmStore.newId(),
                                    draft -> {
                                        RootDisk.over(
                                                Path.of(
                                                        RootDisk.existing(original.folder())
                                                                .location()),
                                                ImageFormat.QCOW2,
                                                draft.folder());
                                        ImageMetadata.write(
                                                ImageMetadata.ofVm(original.folder()),
                                                draft.folder());
                                        OutputLog.begin(draft);
                                        PendingFiles.copy(original, draft);
                                    });
            Thread limit = Thread.startVirtualThread(() -> place.stopAfter(vm, LIMIT));
            try {
                place.node().start(vm.id(), _ -> {});
                if (!(place.node().awaitRun(vm, 0).status() instanceof Integer status
                        && status == 0)) {
                    throw new IOException(
                            "cannot unpack the files that were copied into '%s'; start it to see why"
                                    .formatted(original.title()));
                }
                return RootDisk.existing(vm.folder());
            } catch (InterruptedException e) {
                place.stopAfter(vm, Duration.ZERO);
                Thread.currentThread().interrupt();
                throw new InterruptedIOException();
            } finally {
                limit.interrupt();
            }
        }
    }

    /** What was copied into a volume or a bind goes to an empty one, and not onto the disk. */
    private static VmSpec spec(Container container, Path folder)
            throws DockerException, IOException {
        List<Volume> mounts = new ArrayList<>();
        for (MountPoint point : container.mounts()) {
            Path source = folder.resolve("mount" + mounts.size());
            Path real = Path.of(point.source());
            boolean file = real.isAbsolute() && Files.exists(real) && !Files.isDirectory(real);
            mounts.add(
                    Volume.of(
                            file ? Files.createFile(source) : Files.createDirectory(source),
                            point.target(),
                            true));
        }
        VmSpec own = container.spec();
        Guest.Image image = (Guest.Image) own.guest();
        Guest guest =
                new Guest.Image(
                        image.image(),
                        Guest.Pull.NEVER,
                        null,
                        false,
                        List.of("/dev/.queztl/busybox", "true"),
                        new ImageOverrides(Map.of(), "/", "0", ""),
                        ContainerSetup.NONE,
                        null,
                        false,
                        image.linux());
        // The same size finds the same cached guest.
        return VmSpec.builder(guest)
                .name("t")
                .cpus(own.cpus())
                .memoryBytes(own.memoryBytes())
                .maximum(own.maximum())
                .agent()
                .volumes(mounts)
                .build();
    }
}
