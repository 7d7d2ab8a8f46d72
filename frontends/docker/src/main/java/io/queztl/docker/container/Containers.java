package io.queztl.docker.container;

import io.queztl.api.StopOptions;
import io.queztl.api.VmDefinition;
import io.queztl.api.control.Operation;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecBuilder;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.json.JsonObject;
import io.queztl.base.process.InputSource;
import io.queztl.docker.cluster.ClusterEngines;
import io.queztl.docker.cluster.ContainerQuery;
import io.queztl.docker.cluster.MigratedContainers;
import io.queztl.docker.event.EngineAudit;
import io.queztl.docker.event.RequestEvents;
import io.queztl.docker.http.ConsoleSize;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.image.ImageUse;
import io.queztl.docker.image.StoredImages;
import io.queztl.docker.network.Networks;
import io.queztl.docker.volume.Volumes;
import io.queztl.guests.oci.ImageStore;
import io.queztl.guests.oci.RootDisk;
import io.queztl.linux.Log;
import io.queztl.linux.Terminal;
import io.queztl.node.LocalNode;
import io.queztl.node.UnreadableVms;
import io.queztl.store.pool.Pool;
import io.queztl.store.pool.PoolKey;
import io.queztl.store.vm.OutputLog;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The containers of a node: its persistent VMs that run an image's command, whichever front end
 * created them. This class adds Docker's rules and messages; the node does the work.
 */
public final class Containers implements ImageUse {
    /** The time that clients of another engine get to find a container that has just arrived. */
    private static final Duration ARRIVAL_GRACE = Duration.ofSeconds(3);

    private static final long YOUNG_NANOS = Duration.ofSeconds(2).toNanos();

    private final LocalNode node;
    private final ClusterEngines cluster;
    private final Path engineSocket;
    private final MigratedContainers migrated;
    private final StoredImages images;
    private final Volumes volumes;
    private final Networks networks;
    private final PortRanges portRanges = new PortRanges();
    private final AutoRemoval autoRemoval;
    private final EngineAudit audit;
    private final RequestEvents events;

    /** When the commands of recently started containers began. */
    private final Map<String, Long> begun = new ConcurrentHashMap<>();

    private volatile Consumer<Container> started = container -> {};
    private volatile UnstoredContainers unstored = UnstoredContainers.NONE;

    /**
     * The containers of a node.
     *
     * @param engineSocket what a container gets that binds {@code /var/run/docker.sock}
     */
    public Containers(LocalNode node, ClusterEngines cluster, Path engineSocket) {
        this.engineSocket = engineSocket.toAbsolutePath();
        this.node = node;
        this.cluster = cluster;
        migrated = new MigratedContainers(cluster);
        audit = new EngineAudit(node.home());
        events = new RequestEvents(audit::done);
        images = new StoredImages(node.home(), events);
        volumes = new Volumes(node.volumes(), () -> cluster.node().volumes(), events);
        networks = new Networks(node.networks(), () -> cluster.node().networks(), events);
        autoRemoval = new AutoRemoval(node, volumes);
    }

    /** Sets the listener that is called after a client has started a container. */
    public void onStarted(Consumer<Container> listener) {
        started = listener;
    }

    /** Sets the containers that are no VMs. */
    public void include(UnstoredContainers others) {
        unstored = others;
    }

    /** The containers that are no VMs. */
    public UnstoredContainers unstored() {
        return unstored;
    }

    /** Finds one of those by its name or whole id; null if there is none. */
    @Nullable ContainerFacts findUnstored(String word) {
        return unstored.list().stream()
                .map(UnstoredContainers.Listed::facts)
                .filter(each -> each.name().equals(word) || each.id().equals(word))
                .findAny()
                .orElse(null);
    }

    /** The node that runs the containers. */
    public LocalNode node() {
        return node;
    }

    /** The node's images. */
    public StoredImages images() {
        return images;
    }

    /** The node's volumes. */
    public Volumes volumes() {
        return volumes;
    }

    /** The node's networks. */
    public Networks networks() {
        return networks;
    }

    /** The events of this engine that the node does not record. */
    public RequestEvents events() {
        return events;
    }

    /** The audit log, for the changes that are not among those events. */
    public EngineAudit audit() {
        return audit;
    }

    /** Records an event of a container, with further attributes. */
    public void report(Container container, String action, Map<String, String> more) {
        Map<String, String> attributes = new LinkedHashMap<>(container.labels());
        attributes.put("image", container.image());
        attributes.put("name", container.vm().title());
        attributes.putAll(more);
        events.add("container", action, container.id(), attributes);
    }

    // ---- finding

    /** All containers, the newest first. */
    public List<Container> list() throws IOException {
        List<Container> all = new ArrayList<>();
        for (StoredVm vm : node.store().list()) {
            Container container = Container.of(vm, node.home());
            if (container != null) {
                all.add(container);
            }
        }
        return all;
    }

    /** The containers that were created here and are now on other nodes. */
    public MigratedContainers migrated() {
        return migrated;
    }

    /** Lists the migrated containers that match a query and are not among those of this node. */
    public List<MigratedContainers.Entry> listMigrated(ContainerQuery query, List<Container> here)
            throws InterruptedException {
        return migrated.list(query, here.stream().map(Container::id).collect(Collectors.toSet()));
    }

    /** Finds a container by name, id or id prefix; null if there is none. */
    public @Nullable Container find(String name) {
        StoredVm vm = node.store().find(name.replaceFirst("^/", ""));
        return vm == null ? null : Container.of(vm, node.home());
    }

    /** The container that a route's parameter {@code id} names. */
    public Container get(HttpExchange exchange) throws DockerException {
        return get(exchange.name("id"));
    }

    /** Like {@link #find}, but fails with the error that clients expect. */
    public Container get(String name) throws DockerException {
        Container found = find(name);
        if (found == null) {
            throw Container.notFound(name);
        }
        return found;
    }

    @Override
    public Map<String, String> containersByImage() throws IOException {
        Map<String, String> users = new HashMap<>();
        for (Container each : list()) {
            users.putIfAbsent(StoredImages.idOf(each.vm().folder()), each.id());
        }
        return users;
    }

    @Override
    public @Nullable Set<String> neededImages() throws IOException {
        if (UnreadableVms.exist(node.store(), node.home(), "image")) {
            return null;
        }
        Set<String> ids = new HashSet<>();
        for (Container each : list()) {
            String id = StoredImages.idOf(each.vm().folder());
            try {
                // Without a copy of its image's configuration, only the image's name is known.
                if (id.isEmpty()
                        && images.find(each.image()) instanceof StoredImages.Stored named) {
                    id = named.id();
                }
            } catch (DockerException e) {
                return null;
            }
            ids.add(id);
        }
        return ids;
    }

    // ---- creating

    /** Writes the root disk of a new container. */
    @FunctionalInterface
    public interface Disk {
        /** Creates the disk, and a copy of the image's configuration, in the VM's folder. */
        void create(Path folder) throws IOException;
    }

    /**
     * Creates a container without starting it.
     *
     * @param name empty for any free name
     * @param warnings receives the options that are not applied because of other options
     */
    Container create(String name, JsonObject body, Consumer<String> warnings)
            throws DockerException, IOException {
        StoredImages.Stored image = images.get(body.text("Image"));
        long bytes =
                new ContainerResources(body.object("HostConfig"))
                        .diskBytes(DefaultSize.of(node.home()), image.image().bytes());
        return create(
                name,
                image,
                body,
                _ -> {},
                warnings,
                folder -> {
                    // The image may be deleted before the first start.
                    Path disk = images.store().diskFor(image.image(), bytes);
                    RootDisk.ofVm(disk, RootDisk.formatOf(disk), folder);
                    ImageStore.copyMetadata(image.image(), folder);
                });
    }

    /**
     * Creates a container with any free name, and with a disk that is not the image's.
     *
     * @param more changes its VM
     */
    public Container create(
            StoredImages.Stored image, JsonObject body, Consumer<VmSpecBuilder> more, Disk disk)
            throws DockerException, IOException {
        return create("", image, body, more, warning -> {}, disk);
    }

    private Container create(
            String name,
            StoredImages.Stored image,
            JsonObject body,
            Consumer<VmSpecBuilder> more,
            Consumer<String> warnings,
            Disk disk)
            throws DockerException, IOException {
        ContainerMounts mounts =
                new ContainerMounts(image.config(), body, other -> get(other).mounts());
        ContainerNetwork network =
                new ContainerNetwork(
                        name,
                        body,
                        // A network of one node would keep a container from migrating; a build's
                        // steps have no peers.
                        cluster.self() == null && !image.id().isEmpty(),
                        networks,
                        new Memberships(node.store()),
                        portRanges,
                        this::get,
                        warnings);
        ContainerRequest request = new ContainerRequest(image, body, mounts, network);
        requireFree(name);
        DefaultSize defaults = DefaultSize.of(node.home());
        String id = VmStore.newId();
        StoredVm vm = null;
        try {
            VmDefinition definition =
                    request.definition(id, volumes, engineSocket, defaults)
                            .named(name.isEmpty() ? null : name);
            VmSpecBuilder spec = definition.spec().toBuilder();
            more.accept(spec);
            vm =
                    node.create(
                            definition.withSpec(sized(spec.build(), body, image, defaults)),
                            id,
                            draft -> {
                                disk.create(draft.folder());
                                OutputLog.begin(draft);
                                new Container(draft, request.about(id), node.home()).save();
                                if (body.object("HostConfig").flag("AutoRemove")) {
                                    draft.markDisposable();
                                }
                            });
        } finally {
            if (vm == null) {
                mounts.discard(volumes);
            }
        }
        return get(vm.id());
    }

    /** Has the guest of a container without limits boot while the first image arrives. */
    public void expectFirst() {
        ContainerResources unlimited = new ContainerResources(new JsonObject(Map.of()));
        VmSpec fixed =
                PoolKey.vm(
                        PoolKey.EXPECTED_IMAGE,
                        unlimited.cpus(),
                        unlimited.memory(),
                        List.of(),
                        Map.of());
        try {
            node.expect(unlimited.elastic(fixed, DefaultSize.of(node.home()), 0));
        } catch (DockerException | CommandException e) {
            Log.debug(Containers.class, "the size of containers", e); // Creating one reports it.
        }
    }

    /** A container that fits one of the user's pools gets that pool's fixed size. */
    private VmSpec sized(
            VmSpec fixed, JsonObject body, StoredImages.Stored image, DefaultSize defaults)
            throws DockerException {
        JsonObject host = body.object("HostConfig");
        return !host.isSet("StorageOpt") && !image.id().isEmpty() && Pool.exists(node.home(), fixed)
                ? fixed
                : new ContainerResources(host).elastic(fixed, defaults, image.image().bytes());
    }

    /** The node refuses a name in use too, but clients match Docker's message. */
    public void requireFree(String name) throws DockerException, IOException {
        if (findUnstored(name) instanceof ContainerFacts other) {
            throw nameInUse(name, other.id());
        }
        ClusterEngines.Placement away = migrated.find(name);
        if (away != null && away.name().equals(name)) {
            throw nameInUse(name, away.id());
        }
        StoredVm other = name.isEmpty() ? null : node.store().find(name);
        if (!node.runningNames().contains(name) && (other == null || !name.equals(other.name()))) {
            return;
        }
        if (other != null && Container.of(other, node.home()) == null) {
            throw new DockerException(
                    DockerException.CONFLICT,
                    ("Conflict. The container name \"/%s\" is already in use by a VM that is not a"
                                    + " container; 'queztl ps -a' lists it.")
                            .formatted(name));
        }
        throw nameInUse(name, other == null ? name : other.id());
    }

    private static DockerException nameInUse(String name, String id) {
        return new DockerException(
                DockerException.CONFLICT,
                ("Conflict. The container name \"/%s\" is already in use by container \"%s\"."
                                + " You have to remove (or rename) that container to be able to"
                                + " reuse that name.")
                        .formatted(name, id));
    }

    // ---- life cycle

    /**
     * Starts a container. As with Docker, its command is running when this returns, since clients
     * start their timeouts then.
     */
    public void start(Container container)
            throws DockerException, IOException, InterruptedException {
        requireNetworkOwner(container);
        CommandException failure = null;
        try {
            node.start(container.id(), line -> {});
        } catch (CommandException e) {
            if (e.code() != ErrorCode.COMMAND_NOT_FOUND
                    && e.code() != ErrorCode.COMMAND_NOT_EXECUTABLE) {
                throw e;
            }
            failure = e;
            // Clients inspect the exit status as soon as they receive the error.
            node.await(container.id());
        }
        started.accept(container);
        autoRemoval.watch(container, Duration.ZERO);
        if (failure != null) {
            throw DockerException.of(failure);
        }
        Terminal.Size size = container.terminal() ? ConsoleSize.of(container.host()) : null;
        try {
            if (size != null) {
                node.call(container.id(), new Operation.Resize(size.rows(), size.columns()));
            }
            node.call(container.id(), new Operation.Begun());
            begun.values().removeIf(time -> System.nanoTime() - time > YOUNG_NANOS);
            begun.put(container.id(), System.nanoTime());
        } catch (CommandException e) {
            Log.debug(Containers.class, "the wait for a command that has already exited", e);
        }
    }

    /** Whether a container is running, and this engine has started it a moment ago. */
    public boolean hasJustStarted(String id) {
        return begun.get(id) instanceof Long time
                && System.nanoTime() - time < YOUNG_NANOS
                && node.store().find(id) instanceof StoredVm vm
                && vm.running();
    }

    /** Stops a container and starts it again. That exit does not count for {@code --rm}. */
    void restart(Container container, StopOptions how)
            throws DockerException, IOException, InterruptedException {
        autoRemoval.suspend(container);
        try {
            node.stop(container.id(), how);
            start(container);
        } finally {
            autoRemoval.resume(container);
        }
    }

    private void requireNetworkOwner(Container container) {
        if (container.networkOwner() instanceof String id
                && !(find(id) instanceof Container owner && owner.vm().running())) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "cannot join network of a non running container: %s; start that one first."
                            .formatted(id));
        }
    }

    /** Takes over the containers with {@code --rm} that an earlier daemon started. */
    public void resumeAutoRemoval() throws IOException {
        for (Container container : list()) {
            try {
                autoRemoval.watch(container, Duration.ZERO);
            } catch (CommandException | DockerException e) {
                container
                        .vm()
                        .warn(
                                Containers.class,
                                "cannot watch the container for --rm",
                                e,
                                "remove it with 'docker rm' after its end");
            }
        }
    }

    /**
     * Waits for the end of a run that may not have started yet.
     *
     * @param before the number of the previous run
     * @return its exit status; that of the last run if the container is removed first
     */
    public int awaitExit(Container container, long before) throws InterruptedException {
        return Objects.requireNonNullElse(node.awaitRun(container.vm(), before).status(), 0);
    }

    /** Like {@link #awaitExit(Container, long)}; null if the container leaves, or has never run. */
    public @Nullable Integer awaitExit(String id, long before) throws InterruptedException {
        StoredVm vm = node.store().find(id);
        try {
            return vm == null ? autoRemoval.exitStatus(id) : node.awaitRun(vm, before).status();
        } catch (CommandException e) {
            if (e.code() != ErrorCode.NOT_FOUND) {
                throw e;
            }
            return null;
        }
    }

    /** Waits until a container has left, or is gone with the volumes that {@code --rm} deletes. */
    public void awaitAbsence(String id) throws InterruptedException {
        autoRemoval.awaitAbsence(id);
    }

    /** Takes over the removal of a container with {@code --rm} that has migrated to this node. */
    public void arrived(String id) {
        Container container = find(id);
        try {
            if (container != null) {
                autoRemoval.watch(container, ARRIVAL_GRACE);
            }
        } catch (CommandException | DockerException e) {
            if (container != null) {
                container
                        .vm()
                        .warn(
                                Containers.class,
                                "cannot watch the migrated container for --rm",
                                e,
                                "remove it with 'docker rm' after its end");
            }
        }
    }

    /** Removes a container, but not its volumes. */
    public void remove(Container container, boolean force)
            throws DockerException, InterruptedException {
        if (!force && container.active()) {
            throw new DockerException(
                    DockerException.CONFLICT,
                    ("cannot remove container \"/%s\": container is %s: stop the container"
                                    + " before removing or force remove")
                            .formatted(
                                    container.vm().title(),
                                    container.vm().running() ? "running" : "restarting"));
        }
        try {
            node.remove(container.id(), force);
            audit.done("vm.remove", container.vm().title());
        } catch (CommandException e) {
            // The stop of a container with --rm races with its automatic removal.
            if (!container.autoRemove()
                    || !autoRemoval.awaitIfRemoved(container.id(), container.vm())) {
                throw e;
            }
        }
    }

    /** Deletes the anonymous volumes of a removed container, unless other VMs use them. */
    public void removeVolumes(Container container) throws DockerException {
        container.anonymousVolumes().forEach(volumes::removeIfUnused);
    }

    /** Runs a shell script in a running container, and returns its exit status. */
    public int runScript(
            Container container, String script, @Nullable InputSource in, OutputStream out)
            throws IOException {
        return node.exec(
                container.id(),
                Operation.Exec.script(script),
                in,
                out,
                OutputStream.nullOutputStream());
    }
}
