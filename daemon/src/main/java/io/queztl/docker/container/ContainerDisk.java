package io.queztl.docker.container;

import io.queztl.api.control.ControlClient;
import io.queztl.api.control.ExecClient;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.base.CommandException;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.WorkFolder;
import io.queztl.docker.http.DockerException;
import io.queztl.guests.oci.DiskFolder;
import io.queztl.guests.oci.RootDisk;
import io.queztl.images.disk.ImageFormat;
import io.queztl.node.Ends;
import io.queztl.store.vm.PendingFiles;
import io.queztl.vmm.config.DiskConfig;
import java.io.Closeable;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** The disk of a container as it is at one moment; one that runs goes on meanwhile. */
final class ContainerDisk implements Closeable {
    private static final String COPY = ".copy-";

    private static final int ENDING_SECONDS = 10;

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
                throw new DockerException(
                        DockerException.UNKNOWN_HERE,
                        "what was copied into '%s' is on its disk once it has run; start it first."
                                .formatted(container.vm().title()));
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

    /** A guest whose program has ended answers no more, a moment before its VM is gone. */
    private static boolean hasEnded(Container container) {
        try {
            return Ends.await(container.vm(), ENDING_SECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
    }

    /** A copy of the disk of a running container. */
    private static ContainerDisk copy(Containers containers, Container container)
            throws DockerException, IOException {
        try (ControlClient client = containers.vms().connect(container.id())) {
            write(client, container);
        }
        // Beside the VM: what its disk lies over can be linked there.
        Path folder = WorkFolder.make(container.vm().folder().resolveSibling("."), COPY);
        Path file = folder.resolve("disk.qcow2");
        boolean done = false;
        try (ControlClient client = containers.vms().connect(container.id())) {
            Operation.Done _ = Operations.ask(client, new Operation.DiskCopy(0, file.toString()));
            done = true;
        } finally {
            if (!done) {
                CacheFolder.delete(folder);
            }
        }
        return new ContainerDisk(
                new DiskConfig(file.toString(), ImageFormat.QCOW2, true, "", false, true, false),
                folder);
    }

    /** Has the guest write what it has in memory only. */
    private static void write(ControlClient client, Container container)
            throws DockerException, IOException {
        int status;
        try {
            Operation.Done _ = Operations.ask(client, Operation.Exec.script("sync"));
            OutputStream nobody = OutputStream.nullOutputStream();
            status = new ExecClient(client.connection()).run(null, nobody, nobody);
        } catch (CommandException e) {
            throw new DockerException(
                    DockerException.CONFLICT,
                    "the disk of '%s' cannot be read now: %s"
                            .formatted(container.vm().title(), e.getMessage()));
        }
        if (status != 0) {
            throw new DockerException(
                    DockerException.UNKNOWN_HERE,
                    "'%s' has no 'sync' that would write what it has in memory; stop it first."
                            .formatted(container.vm().title()));
        }
    }

    DiskConfig config() {
        return config;
    }

    /** Its files; to be closed before this. */
    DiskFolder open() throws IOException {
        return DiskFolder.open(config);
    }

    @Override
    public void close() {
        if (copy != null) {
            CacheFolder.delete(copy);
        }
    }
}
