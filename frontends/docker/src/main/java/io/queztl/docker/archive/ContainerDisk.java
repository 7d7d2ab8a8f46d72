package io.queztl.docker.archive;

import io.queztl.api.control.Operation;
import io.queztl.base.CommandException;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.WorkFolder;
import io.queztl.docker.container.Container;
import io.queztl.docker.container.Containers;
import io.queztl.docker.http.DockerException;
import io.queztl.guests.oci.DiskFolder;
import io.queztl.guests.oci.RootDisk;
import io.queztl.images.disk.ImageFormat;
import io.queztl.store.vm.PendingFiles;
import io.queztl.vmm.config.DiskConfig;
import java.io.Closeable;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** A point-in-time view of a container's disk. A running container keeps running. */
final class ContainerDisk implements Closeable {
    private static final String COPY = ".copy-";

    private static final int ENDING_SECONDS = 10;
    private static final int POLL_MILLIS = 50;

    private final DiskConfig config;
    private final @Nullable Path copy;

    private ContainerDisk(DiskConfig config, @Nullable Path copy) {
        this.config = config;
        this.copy = copy;
    }

    static ContainerDisk of(Containers containers, Container container)
            throws DockerException, IOException {
        if (!container.vm().running()) {
            if (!PendingFiles.list(container.vm()).isEmpty()) {
                return unpacked(container);
            }
            return new ContainerDisk(RootDisk.existing(container.vm().folder()), null);
        }
        try {
            return copy(containers, container);
        } catch (CommandException | DockerException e) {
            if (hasEnded(container)) {
                return of(containers, container);
            }
            throw e;
        }
    }

    /** Creates a folder next to the VM, so that the disk's backing file can be hard-linked. */
    static Path workFolder(Container container) throws IOException {
        return WorkFolder.make(container.vm().folder().resolveSibling("."), COPY);
    }

    private static ContainerDisk unpacked(Container container) throws DockerException, IOException {
        Path folder = workFolder(container);
        try {
            return new ContainerDisk(UnpackingVm.disk(container, folder), folder);
        } catch (DockerException | IOException | RuntimeException e) {
            FileTrees.deleteQuietly(folder);
            throw e;
        }
    }

    /** A guest whose command has exited stops responding shortly before its VM ends. */
    private static boolean hasEnded(Container container) {
        try {
            long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(ENDING_SECONDS);
            while (container.vm().running() && System.nanoTime() - deadline < 0) {
                TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
            }
            return !container.vm().running();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
    }

    /** A copy of the disk of a running container. */
    private static ContainerDisk copy(Containers containers, Container container)
            throws DockerException, IOException {
        sync(containers, container);
        Path folder = workFolder(container);
        Path file = folder.resolve("disk.qcow2");
        boolean done = false;
        try {
            containers.node().call(container.id(), new Operation.DiskCopy(0, file.toString()));
            done = true;
        } finally {
            if (!done) {
                FileTrees.deleteQuietly(folder);
            }
        }
        return new ContainerDisk(
                new DiskConfig(file.toString(), ImageFormat.QCOW2, true, "", false, true, false),
                folder);
    }

    /** Flushes the guest's page cache to its disk. */
    private static void sync(Containers containers, Container container)
            throws DockerException, IOException {
        int status;
        try {
            status = containers.runScript(container, "sync", null, OutputStream.nullOutputStream());
        } catch (CommandException e) {
            throw new DockerException(
                    DockerException.CONFLICT,
                    "the disk of '%s' cannot be read now: %s"
                            .formatted(container.vm().title(), e.getMessage()));
        }
        if (status != 0) {
            throw new DockerException(
                    DockerException.NOT_IMPLEMENTED,
                    "cannot flush the disk of '%s': 'sync' failed in the container; stop it first."
                            .formatted(container.vm().title()));
        }
    }

    DiskConfig config() {
        return config;
    }

    /** Opens the file system; close it before this object. */
    DiskFolder open() throws IOException {
        return DiskFolder.open(config);
    }

    @Override
    public void close() {
        if (copy != null) {
            FileTrees.deleteQuietly(copy);
        }
    }
}
