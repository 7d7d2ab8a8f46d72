package io.queztl.docker.archive;

import io.queztl.api.VmDefinition;
import io.queztl.api.spec.ContainerSetup;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.HealthCheckSpec;
import io.queztl.api.spec.ImageOverrides;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecBuilder;
import io.queztl.api.spec.Volume;
import io.queztl.base.files.FileTrees;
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
import io.queztl.vmm.config.ShareConfig;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A temporary VM that unpacks what was copied into a stopped container. Its root is an overlay, so
 * the container's disk stays as it is.
 */
final class UnpackingVm {
    private static final Duration LIMIT = Duration.ofMinutes(30);

    private UnpackingVm() {}

    /** Gives the temporary VM its archives. */
    private interface Archives {
        void addTo(StoredVm vm) throws IOException;
    }

    /**
     * Returns the container's disk as its next start will leave it.
     *
     * @param folder receives its files
     */
    static DiskConfig disk(Container container, Path folder) throws DockerException, IOException {
        VmSpec spec = spec(container, "0").volumes(emptyMounts(container, folder)).build();
        return run(container, spec, folder, vm -> PendingFiles.copy(container.vm(), vm));
    }

    /**
     * Unpacks an archive into one of the container's binds or volumes, which others may read, and
     * which outlive it.
     */
    static void intoMount(Container container, String path, InputStream tar)
            throws DockerException, IOException {
        VmSpec own = container.spec();
        // The user decides whose the files without a noted owner are.
        VmSpecBuilder spec = spec(container, ((Guest.Image) own.guest()).changes().user());
        Map<String, String> paths = new HashMap<>();
        for (ShareConfig share : own.devices(ShareConfig.class)) {
            spec.device(share.at(container.vm().metadata().folder().resolve(share.folder())));
            if (own.mounts().get(share.tag()) instanceof String target) {
                paths.put(share.tag(), target);
            }
        }
        Path folder = ContainerDisk.workFolder(container);
        try {
            run(
                    container,
                    spec.mounts(paths).build(),
                    folder,
                    vm -> PendingFiles.add(vm, path, tar));
        } finally {
            FileTrees.deleteQuietly(folder);
        }
    }

    /** Returns the VM's disk. */
    private static DiskConfig run(Container container, VmSpec spec, Path folder, Archives archives)
            throws IOException {
        try (TemporaryNode place = new TemporaryNode(container.home(), folder)) {
            StoredVm original = container.vm();
            StoredVm vm =
                    place.node()
                            .create(
                                    VmDefinition.of(spec)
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
                                    });
            archives.addTo(vm);
            Thread limit = Thread.startVirtualThread(() -> place.stopAfter(vm, LIMIT));
            try {
                place.node().start(vm.id(), _ -> {});
                if (!(place.node().awaitRun(vm, 0).status() instanceof Integer status
                        && status == 0)) {
                    throw new IOException(
                            "cannot unpack the files that were copied into '%s'; check the archive and the free space, or start the container to see why"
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
    private static List<Volume> emptyMounts(Container container, Path folder)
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
        return mounts;
    }

    private static VmSpecBuilder spec(Container container, @Nullable String user) {
        VmSpec own = container.spec();
        Guest.Image image = (Guest.Image) own.guest();
        Guest guest =
                new Guest.Image(
                        image.image(),
                        Guest.Pull.NEVER,
                        null,
                        false,
                        List.of("/dev/.queztl/busybox", "true"),
                        new ImageOverrides(Map.of(), "/", user, ""),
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
                .agent();
    }
}
