package io.queztl.docker.saved;

import io.queztl.api.StopOptions;
import io.queztl.api.control.Operation;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.container.Container;
import io.queztl.docker.container.Containers;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.http.Routes;
import io.queztl.docker.image.StoredImages;
import io.queztl.linux.Reasons;
import io.queztl.node.LocalNode;
import io.queztl.store.snapshot.CloneSpec;
import io.queztl.store.snapshot.SavedContainer;
import io.queztl.store.snapshot.SnapshotManifest;
import io.queztl.store.snapshot.SnapshotStore;
import io.queztl.store.vm.PendingFiles;
import io.queztl.store.vm.VmLock;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.ShareConfig;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * The checkpoints of {@code docker checkpoint}, in a container's folder or in one of the user's.
 */
public final class ContainerCheckpoints {
    private static final long FLUSH_SECONDS = 30;

    private final Containers containers;
    private final LocalNode node;
    private final Container container;
    private final SnapshotStore store;

    /** {@code folder} is empty for the container's own. */
    ContainerCheckpoints(Containers containers, Container container, String folder)
            throws DockerException {
        if (!folder.matches("|/[^\\x00]*")) {
            throw DockerException.invalid(
                    "--checkpoint-dir must be an absolute path, not '%s'.".formatted(folder));
        }
        this.containers = containers;
        this.container = container;
        node = containers.node();
        store =
                SnapshotStore.at(
                        folder.isEmpty()
                                ? container.vm().folder().resolve("checkpoints")
                                : Path.of(folder, "queztl-checkpoints"));
    }

    public static void addTo(Routes routes, Containers containers) {
        routes.add(
                "POST",
                "/containers/{id}/checkpoints",
                exchange -> {
                    JsonObject body = new JsonObject(exchange.json());
                    new ContainerCheckpoints(
                                    containers,
                                    containers.get(exchange),
                                    body.text("CheckpointDir"))
                            .create(body.text("CheckpointID"), body.flag("Exit"));
                    exchange.empty(201);
                });
        routes.add(
                "GET",
                "/containers/{id}/checkpoints",
                exchange ->
                        exchange.json(
                                200,
                                of(containers, exchange).store.names().stream()
                                        .map(name -> Map.of("Name", name))
                                        .toList()));
        routes.add(
                "DELETE",
                "/containers/{id}/checkpoints/{name}",
                exchange -> {
                    of(containers, exchange).remove(exchange.name("name"));
                    exchange.empty(204);
                });
    }

    private static ContainerCheckpoints of(Containers containers, HttpExchange exchange)
            throws DockerException {
        return new ContainerCheckpoints(
                containers, containers.get(exchange), exchange.query("dir"));
    }

    private void create(String name, boolean exit) throws DockerException, InterruptedException {
        SnapshotStore.checkName(name);
        VmSpec spec = container.spec();
        if (!container.vm().running()) {
            throw conflict("create", name, "the container is not running; start it first");
        } else if (store.has(name)) {
            throw conflict("create", name, "it already exists; choose another name");
        } else if (!spec.devices(DiskConfig.class).isEmpty()
                || ((Guest.Image) spec.guest()).persist() != null) {
            throw conflict(
                    "create",
                    name,
                    "the container has a disk volume or another disk that outlives it; use 'queztl snapshot'");
        }
        List<ShareConfig> volumes = Capture.ownVolumes(node, container, spec);
        boolean resume = !node.get(container.id()).state().equals("paused");
        if (exit && resume) {
            flush(containers, container);
        }
        node.call(container.id(), new Operation.Pause());
        try {
            store.make(name, folder -> Capture.save(node, container.vm(), volumes, null, folder));
            containers.report(container, "checkpoint", Map.of());
            if (exit) {
                node.stop(container.id(), StopOptions.FORCE);
                PendingFiles.done(container.vm());
            }
        } catch (IOException e) {
            throw new DockerException(
                    DockerException.FAILED,
                    "cannot write checkpoint '%s': %s.".formatted(name, Reasons.of(e)));
        } finally {
            if (resume && container.vm().running()) {
                node.call(container.id(), new Operation.Resume());
            }
        }
    }

    /** The guest gets no shutdown, and a start without the checkpoint must find its files. */
    static void flush(Containers containers, Container container) throws InterruptedException {
        FutureTask<Integer> sync =
                new FutureTask<>(() ->
                        containers.runScript(
                                container, "sync", null, OutputStream.nullOutputStream()));
        Thread.startVirtualThread(sync);
        Throwable failure;
        try {
            int status = sync.get(FLUSH_SECONDS, TimeUnit.SECONDS);
            if (status == 0) {
                return;
            }
            failure = new IOException("'sync' has ended with status " + status);
        } catch (ExecutionException e) {
            failure = Objects.requireNonNull(e.getCause());
        } catch (TimeoutException e) {
            failure = new IOException("no answer within %d s".formatted(FLUSH_SECONDS));
        }
        container
                .vm()
                .warn(
                        ContainerCheckpoints.class,
                        "cannot sync the guest's files before its checkpoint",
                        failure,
                        "a start without the checkpoint may lack the last writes; start"
                                + " it with --checkpoint");
    }

    private void remove(String name) throws DockerException {
        requireExisting(name);
        store.remove(name);
    }

    private void requireExisting(String name) throws DockerException {
        if (!store.has(name)) {
            throw new DockerException(
                    DockerException.NOT_FOUND,
                    "checkpoint %s does not exist for container %s; 'docker checkpoint ls' lists them."
                            .formatted(name, container.vm().title()));
        }
    }

    /** Starts the container from a checkpoint. If that fails, the container keeps its files. */
    void start(String name) throws DockerException, InterruptedException {
        requireExisting(name);
        Path folder = store.folder(name);
        try {
            SavedContainer.verify(folder);
            SavedContainer saved = SavedContainer.read(folder);
            VmSpec spec = container.spec();
            List<ShareConfig> volumes =
                    Capture.ownVolumes(node, container, spec).stream()
                            .filter(share -> saved.volumes().contains(share.tag()))
                            .toList();
            if (volumes.size() != saved.volumes().size()) {
                throw conflict(
                        "restore",
                        name,
                        "the container lacks one of its anonymous volumes, or shares it with another container; remove that one first");
            }
            if (mismatch(spec, saved, SnapshotManifest.read(folder, node.home()).spec())
                    instanceof String why) {
                throw conflict(
                        "restore", name, why + "; use a container like the one that was saved");
            }
            resume(volumes, folder);
        } catch (IOException e) {
            throw new DockerException(
                    DockerException.FAILED,
                    "cannot restore checkpoint '%s' in %s: %s."
                            .formatted(name, folder, Reasons.of(e)));
        }
    }

    private void resume(List<ShareConfig> volumes, Path folder)
            throws DockerException, IOException, InterruptedException {
        try (Restoration files = new Restoration(container, volumes, folder)) {
            files.sync();
            try (VmLock _ = VmLock.take(container.vm())) {
                files.commit();
            }
            try {
                containers.start(container);
            } catch (DockerException | IOException | InterruptedException | RuntimeException e) {
                files.revert();
                throw e;
            }
            files.resumed();
        }
    }

    private @Nullable String mismatch(VmSpec spec, SavedContainer saved, VmSpec machine) {
        if (!saved.image().equals(StoredImages.idOf(container.vm().folder()))) {
            return "it has another image";
        }
        if (!saved.networks().equals(Capture.networks(spec))) {
            return "it has the networks " + saved.networks();
        }
        if (!spec.mounts().equals(machine.mounts())
                || spec.tty() != machine.tty()
                || spec.interactive() != machine.interactive()
                || !machine.inspection().isNone()) {
            return "it has other mounts or streams";
        }
        return CloneSpec.mismatch(
                withoutVolumeNames(spec, saved), withoutVolumeNames(machine, saved));
    }

    private static VmSpec withoutVolumeNames(VmSpec spec, SavedContainer saved) {
        List<DeviceConfig> devices = new ArrayList<>(spec.devices());
        devices.replaceAll(device ->
                device instanceof ShareConfig share && saved.volumes().contains(share.tag())
                        ? share.at(Path.of("/"))
                        : device);
        return spec.with(null, spec.guest(), devices);
    }

    private DockerException conflict(String verb, String name, String reason) {
        return new DockerException(
                DockerException.CONFLICT,
                "cannot %s checkpoint '%s' of container '%s': %s."
                        .formatted(verb, name, container.vm().title(), reason));
    }
}
