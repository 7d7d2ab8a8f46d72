package io.queztl.docker.build;

import io.queztl.api.StopOptions;
import io.queztl.api.control.Operation;
import io.queztl.api.spec.CgroupLimits;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.HealthCheckSpec;
import io.queztl.api.spec.ImageConfig;
import io.queztl.api.spec.ImageReference;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.container.Container;
import io.queztl.docker.container.Containers;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.image.StoredImages;
import io.queztl.guests.oci.Account;
import io.queztl.guests.oci.BuildDisks;
import io.queztl.guests.oci.DiskFolder;
import io.queztl.guests.oci.DiskSpace;
import io.queztl.guests.oci.ImageStore;
import io.queztl.guests.oci.RootDisk;
import io.queztl.store.vm.PendingFiles;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.vmm.config.DiskConfig;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.function.Supplier;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.jspecify.annotations.Nullable;

/**
 * A temporary container that runs the steps of a stage, one after another. Each step is process 1
 * of new namespaces. After each, the guest makes its file system read-only, and the host copies the
 * overlay. The guest's side is {@code stage.sh}.
 */
public final class BuildVm {
    /** Names the build that a container belongs to, so that it does not outlive the build. */
    public static final String LABEL = "io.queztl.build";

    /** The image would keep any other name in its /etc/hosts. */
    static final String HOST_NAME = "localhost";

    /** Where the guest's init looks for {@code stage.sh}. */
    private static final String FUNCTIONS = "/dev/.queztl-build";

    /** A larger overlay is not copied for each step; the next step gets a new VM. */
    private static final long MOST_COPIED_BYTES = 64 << 20;

    /** The status of {@code end_step} if a step has left something in the guest. */
    private static final int SPENT = 10;

    /**
     * How long a step waits for space on the host before it fails. With 0, the guest would get I/O
     * errors, which a step may ignore.
     */
    private static final long FULL_DISK_SECONDS = 3;

    private static final Account ROOT = new Account(0, 0, List.of(), "/root");

    private final Containers containers;
    private final BuildDisks disks;
    private final Map<String, @Nullable Object> host;
    private final StepFiles files;
    private final Container container;
    private final boolean hasMounts;
    private DiskConfig disk;

    /** The copies of the overlay that the last step still needs. */
    private final Deque<Path> copies = new ArrayDeque<>();

    private boolean started;
    private boolean usable = true;

    /** The disk around a step. Both are valid until the next step. */
    record Change(DiskConfig before, DiskConfig after) {}

    /**
     * Creates the container.
     *
     * @param image the name of the stage's base
     * @param disk the root disk, which is not modified
     * @param host its {@code HostConfig}
     * @param mounts further disks, for one step
     */
    BuildVm(
            Containers containers,
            BuildDisks disks,
            String image,
            DiskConfig disk,
            Map<String, @Nullable Object> host,
            List<DiskConfig> mounts,
            StepProgram first)
            throws DockerException, IOException, InterruptedException {
        this.containers = containers;
        this.disks = disks;
        this.disk = disk;
        this.host = host;
        hasMounts = !mounts.isEmpty();
        files = new StepFiles(disks.newFile(), first.archives());
        List<DiskConfig> devices = new ArrayList<>(mounts);
        devices.add(files.config());
        Map<String, @Nullable Object> body = new LinkedHashMap<>();
        body.put("Image", image);
        body.put("Entrypoint", List.of(""));
        body.put("Cmd", List.of("build"));
        body.put("Hostname", HOST_NAME);
        body.put("Labels", Map.of(LABEL, disks.name()));
        body.put("HostConfig", host);
        container =
                containers.create(
                        plain(Path.of(disk.location())),
                        new JsonObject(body),
                        spec -> devices.forEach(spec.patience(FULL_DISK_SECONDS)::device),
                        folder -> {
                            RootDisk.over(Path.of(disk.location()), disk.format(), folder);
                            ImageStore.writeDefaultMetadata(folder);
                        });
    }

    /** A placeholder image: the disk is a step's, and the caller sets everything else. */
    private static StoredImages.Stored plain(Path disk) {
        ImageConfig config =
                new ImageConfig(
                        List.of(),
                        List.of(),
                        Map.of(),
                        "/",
                        "",
                        List.of(),
                        List.of(),
                        List.of(),
                        HealthCheckSpec.NONE);

        return new StoredImages.Stored(
                "",
                List.of(),
                new ImageStore.Image("build", "", disk, config, ROOT, 0),
                new JsonObject(Map.of()));
    }

    /** Whether it can run a step that has no further disks. */
    boolean continues(Map<String, @Nullable Object> wanted, StepProgram step) throws IOException {
        return usable && host.equals(wanted) && files.holds(step.archives());
    }

    /**
     * Runs a step.
     *
     * @param masks makes a filter for each stream of the output
     */
    Change run(StepProgram step, Supplier<SecretMask> masks, BuildProgress progress)
            throws DockerException, IOException, InterruptedException {
        try {
            return perform(step, masks, progress);
        } catch (DockerException | CommandException | IOException e) {
            Path vms = Objects.requireNonNull(container.vm().folder().getParent());
            if (DiskSpace.isFull(vms)) {
                throw new DockerException(
                        DockerException.FAILED,
                        "the host's disk is full; free some space in %s, and build again."
                                .formatted(vms));
            }
            throw e;
        }
    }

    private Change perform(StepProgram step, Supplier<SecretMask> masks, BuildProgress progress)
            throws DockerException, IOException, InterruptedException {
        usable = false;
        byte[] script = script(step);
        files.write(script, step.archives());
        progress.detail("Running in " + container.id().substring(0, 12));
        start();
        int status;
        try (MaskedOutput out = new MaskedOutput(masks.get(), progress, false);
                MaskedOutput err = new MaskedOutput(masks.get(), progress, true)) {
            status = call("run_step " + script.length, out, err);
        }
        if (status != 0) {
            throw new DockerException(
                    DockerException.FAILED,
                    "The command '%s' returned a non-zero code: %d"
                            .formatted(
                                    String.join(" ", StepSecrets.withoutVariables(step.words())),
                                    status),
                    status);
        }
        status = call("end_step", OutputStream.nullOutputStream(), OutputStream.nullOutputStream());
        if (status != 0 && status != SPENT) {
            throw new DockerException(
                    DockerException.FAILED,
                    "cannot write the step's files to its disk; check the host's free space.");
        }
        DiskConfig before = disk;
        DiskConfig overlay = RootDisk.existing(container.vm().folder());
        Path file = Path.of(overlay.location());
        if (status == SPENT || hasMounts || Files.size(file) > MOST_COPIED_BYTES) {
            containers.node().stop(container.id(), StopOptions.FORCE);
            return new Change(before, overlay);
        }
        deleteCopies(1);
        copies.add(Files.copy(file, disks.newFile(), StandardCopyOption.REPLACE_EXISTING));
        disk =
                new DiskConfig(
                        copies.getLast().toString(),
                        overlay.format(),
                        true,
                        "",
                        false,
                        true,
                        false);
        usable = true;
        return new Change(before, disk);
    }

    private void deleteCopies(int kept) throws IOException {
        while (copies.size() > kept) {
            Files.delete(copies.removeFirst());
        }
    }

    private byte[] script(StepProgram step) throws IOException {
        Account account = step.user().isEmpty() ? ROOT : Account.find(step.user(), disk);
        VmSpec spec = StoredDefinition.read(container.vm(), container.home()).spec();
        Guest.Image guest = (Guest.Image) spec.guest();
        ImageConfig config =
                guest.changes()
                        .applyTo(
                                ImageStore.readMetadata(
                                                ImageReference.parse(guest.image()),
                                                container.vm().folder())
                                        .config());
        return step.script(
                account,
                config.environment(),
                guest.surroundings().commandSettings(CgroupLimits.of(spec), false));
    }

    private void start() throws DockerException, IOException, InterruptedException {
        if (started) {
            return;
        }
        started = true;
        ByteArrayOutputStream archive = new ByteArrayOutputStream();
        try (InputStream in = BuildVm.class.getResourceAsStream("stage.sh");
                TarArchiveOutputStream tar = DiskFolder.archive(archive)) {
            StageWork.addFile(
                    tar,
                    new TarArchiveEntry(FUNCTIONS.substring(1)),
                    Objects.requireNonNull(in).readAllBytes());
        }
        PendingFiles.add(container.vm(), "/", new ByteArrayInputStream(archive.toByteArray()));
        containers.start(container);
    }

    /** Calls a function of {@code stage.sh}; an interrupt ends the wait. */
    private int call(String line, OutputStream out, OutputStream err)
            throws DockerException, IOException, InterruptedException {
        Operation.Exec program = Operation.Exec.script(". " + FUNCTIONS + "; " + line);
        FutureTask<Integer> task =
                new FutureTask<>(
                        () -> containers.node().exec(container.id(), program, null, out, err));
        Thread.ofVirtual().name("queztl-docker-build").start(task);
        try {
            return task.get();
        } catch (ExecutionException e) {
            if (e.getCause() instanceof IOException failure) {
                throw failure;
            }
            throw new DockerException(
                    DockerException.FAILED,
                    "the step's VM has failed: "
                            + Objects.requireNonNullElse(e.getCause(), e).getMessage());
        } finally {
            task.cancel(true);
        }
    }

    /** Passes a stream of a step on to the client. */
    private static final class MaskedOutput extends OutputStream {
        private final SecretMask mask;
        private final BuildProgress progress;
        private final boolean errors;
        private boolean closed;

        MaskedOutput(SecretMask mask, BuildProgress progress, boolean errors) {
            this.mask = mask;
            this.progress = progress;
            this.errors = errors;
        }

        @Override
        public void write(int value) throws IOException {
            write(new byte[] {(byte) value}, 0, 1);
        }

        @Override
        public synchronized void write(byte[] bytes, int offset, int length) throws IOException {
            if (!closed) {
                show(mask.next(Arrays.copyOfRange(bytes, offset, offset + length)));
            }
        }

        private void show(byte[] bytes) throws IOException {
            if (bytes.length > 0) {
                progress.output(bytes, errors);
            }
        }

        @Override
        public synchronized void close() throws IOException {
            closed = true;
            show(mask.end());
        }
    }

    /** Removes the container. */
    void remove() throws DockerException, IOException, InterruptedException {
        boolean interrupted = Thread.interrupted(); // else it would not be deleted
        try {
            containers.remove(container, true);
            files.delete();
            deleteCopies(0);
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    /** Removes the containers and secrets of builds that ended with an earlier daemon. */
    public static void removeOrphans(Containers containers) throws IOException {
        StepSecrets.clean(containers.node().home());
        for (Container container : containers.list()) {
            try {
                String build = container.labels().get(LABEL);
                if (build != null && !BuildDisks.exists(containers.images().steps(), build)) {
                    containers.remove(container, true);
                }
            } catch (DockerException | CommandException | IOException e) {
                container
                        .vm()
                        .warn(
                                BuildVm.class,
                                "cannot remove this container of an earlier build",
                                e,
                                "remove it with 'docker rm -f'");
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
