package io.queztl.docker.saved;

import io.queztl.api.spec.ContainerSetup;
import io.queztl.api.spec.HealthCheck;
import io.queztl.api.spec.HealthCheckSpec;
import io.queztl.base.CommandException;
import io.queztl.docker.container.Container;
import io.queztl.docker.container.ContainerRoutes;
import io.queztl.docker.container.Containers;
import io.queztl.docker.container.ReadyLabel;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.HttpExchange;
import io.queztl.store.snapshot.RestoredState;
import io.queztl.store.vm.PendingFiles;
import io.queztl.store.vm.ReadyNote;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import java.io.Flushable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * Starts a container from the checkpoint that a client names, from a ready snapshot, or as usual.
 */
public final class SavedStarts implements ContainerRoutes.Starter {
    /**
     * Syncing a copy's volumes would double the time of its start, so that comes this much later.
     */
    private static final Duration SYNC_DELAY = Duration.ofSeconds(3);

    /** How long a start waits for a busy twin. A container beside it would slow both down. */
    private static final Duration PATIENCE = Duration.ofSeconds(150);

    /** Docker's library for Python gives a request a minute. */
    private static final Duration PYTHON_PATIENCE = Duration.ofSeconds(45);

    /** The failures of a busy guest's health check count only after this long. */
    private static final Duration LEAST_PATIENCE = Duration.ofMinutes(1);

    private final Containers containers;
    private final ReadySnapshots snapshots;

    public SavedStarts(Containers containers) {
        this.containers = containers;
        snapshots = new ReadySnapshots(containers.node().home());
    }

    @Override
    public void start(Container container, HttpExchange request)
            throws DockerException, IOException, InterruptedException {
        if (!request.query("checkpoint").isEmpty()) {
            new ContainerCheckpoints(containers, container, request.query("checkpoint-dir"))
                    .start(request.query("checkpoint"));
        } else if (!request.query("checkpoint-dir").isEmpty()) {
            throw DockerException.invalid(
                    "--checkpoint-dir needs --checkpoint; name the checkpoint.");
        } else if (container.labels().containsKey(ReadyLabel.NAME)
                && container.runs() == 0
                && ReadyLabel.of(container.labels()) instanceof ReadyLabel label) {
            startReady(
                    container,
                    label,
                    request.header("user-agent").contains("python") ? PYTHON_PATIENCE : PATIENCE);
        } else {
            containers.start(container);
        }
    }

    /** A snapshot that has been committed to a container. */
    private record Installed(String key, Restoration files) {}

    private void startReady(Container container, ReadyLabel label, Duration patience)
            throws DockerException, IOException, InterruptedException {
        if (ReadyLabel.asksForPush(container)) {
            push(container, label);
        }
        Installed snapshot;
        try {
            snapshot = install(container, label, patience);
        } catch (UnsuitableException e) {
            startAsUsual(container, String.valueOf(e.getMessage()));
            return;
        } catch (IOException | UncheckedIOException | CommandException e) {
            startAsUsual(container, "no snapshot could be used: " + e);
            return;
        }
        try {
            new ReadyNote(snapshot.key, "").save(container.vm());
            containers.start(container);
            snapshot.files.resumed();
        } catch (CommandException e) {
            if (!snapshot.files.revert()) {
                throw e;
            }
            // If this fails too, as with a port in use, the snapshot is not to blame.
            startAsUsual(container, "its snapshot could not be restored: " + e.getMessage());
            snapshots.discard(snapshot.key);
        } finally {
            Thread.ofVirtual()
                    .name("queztl-docker-sync")
                    .start(() -> syncLater(container.vm(), snapshot.files));
        }
    }

    /** Makes a container's snapshot if it is missing, and pushes it. */
    private void push(Container container, ReadyLabel label)
            throws DockerException, InterruptedException {
        String target = "";
        try {
            TwinPlan plan = TwinPlan.of(containers, container, label);
            ReadyKey.Digests key = ReadyKey.of(plan, container.vm());
            if (!(key.shared() instanceof String shared)) {
                throw new UnsuitableException(
                        "it has a bind mount or an own kernel, which other hosts lack; use 'docker cp' in place of binds");
            }
            if (!(ReadyRegistry.of(plan) instanceof ReadyRegistry registry)) {
                throw new UnsuitableException(ReadyRegistry.VARIABLE + " is off");
            }
            Path folder = snapshots.find(key.own());
            if (folder == null) {
                folder = require(key, snapshots.request(plan, key, true).awaitEnd());
            }
            target = " to " + registry.index();
            snapshots.push(registry, folder, shared);
        } catch (UnsuitableException | IOException | UncheckedIOException | CommandException e) {
            throw new DockerException(
                    e instanceof UnsuitableException
                            ? DockerException.CONFLICT
                            : DockerException.FAILED,
                    "cannot push the ready snapshot of container '%s'%s: %s."
                            .formatted(container.vm().title(), target, e.getMessage()));
        }
    }

    private Path require(ReadyKey.Digests key, String reason) throws UnsuitableException {
        if (snapshots.find(key.own()) instanceof Path folder) {
            return folder;
        }
        throw new UnsuitableException(reason);
    }

    /** No start waits longer than its container would take to count as unhealthy. */
    private static Duration shortened(Duration patience, TwinPlan plan) {
        if (!(plan.health() instanceof HealthCheckSpec spec
                && spec.check() instanceof HealthCheck check)) {
            return patience;
        }
        double millis = check.startMillis() + (double) check.retries() * check.intervalMillis();
        return Duration.ofMillis(
                (long) Math.min(patience.toMillis(), Math.max(millis, LEAST_PATIENCE.toMillis())));
    }

    private void startAsUsual(Container container, String reason)
            throws DockerException, IOException, InterruptedException {
        if (!RestoredState.of(container.vm().folder()).exists()) {
            new ReadyNote("", reason).save(container.vm());
        }
        containers.start(container);
    }

    private Installed install(Container container, ReadyLabel label, Duration patience)
            throws UnsuitableException, DockerException, IOException {
        StoredVm vm = container.vm();
        List<ContainerSetup.Archive> copied = PendingFiles.list(vm);
        TwinPlan plan = TwinPlan.of(containers, container, label);
        ReadyKey.Digests digests = ReadyKey.of(plan, vm);
        String key = digests.own();
        Path folder = snapshots.find(key);
        if (folder == null) {
            ReadyAttempt attempt = snapshots.request(plan, digests, !label.automatic());
            folder =
                    require(
                            digests,
                            label.automatic()
                                    ? attempt.awaitDownload()
                                    : attempt.await(shortened(patience, plan)));
            requireUnchanged(
                    digests.equals(ReadyKey.of(TwinPlan.of(containers, container, label), vm)));
        }
        Identity.requireUnknown(container, folder);
        Restoration files;
        try {
            files = new Restoration(container, plan.volumes(), folder);
        } catch (CommandException | IOException e) {
            snapshots.discard(key);
            throw e;
        }
        try (VmLock _ = VmLock.take(vm)) {
            requireUnchanged(
                    container.runs() == 0
                            && !RestoredState.of(vm.folder()).exists()
                            && PendingFiles.list(vm).equals(copied));
            files.commit();
            return new Installed(key, files);
        } catch (UnsuitableException | IOException | RuntimeException e) {
            files.close();
            throw e;
        }
    }

    private static void requireUnchanged(boolean same) throws UnsuitableException {
        if (!same) {
            throw new UnsuitableException("it was changed during its start");
        }
    }

    private static void syncLater(StoredVm vm, Restoration files) {
        try (files) {
            Thread.sleep(SYNC_DELAY);
            sync(vm, files::sync);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** The container is running by now, so a failure is a warning. */
    static void sync(StoredVm vm, Flushable volumes) {
        try {
            volumes.flush();
        } catch (IOException e) {
            vm.warn(
                    SavedStarts.class,
                    "cannot sync the volumes from its ready snapshot",
                    e,
                    "a power cut may damage their files; check the data folder's" + " disk");
        }
    }
}
