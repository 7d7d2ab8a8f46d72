package io.queztl.docker.container;

import io.queztl.api.control.ControlClient;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.DebugLog;
import io.queztl.base.files.Home;
import io.queztl.docker.DockerService;
import io.queztl.docker.build.BuildVm;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.Fields;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.image.StoredImages;
import io.queztl.guests.oci.BuildDisks;
import io.queztl.guests.oci.ImageStore;
import io.queztl.guests.oci.RootDisk;
import io.queztl.images.disk.ImageFormat;
import io.queztl.linux.Terminal;
import io.queztl.node.Ends;
import io.queztl.node.Vms;
import io.queztl.store.vm.OutputLog;
import io.queztl.store.vm.Restarts;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmMetadata;
import io.queztl.store.vm.VmRun;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** All containers: the user's VMs of images, whoever has made them. */
public final class Containers {
    private static final int POLL_MILLIS = 20;

    private final Vms vms = Vms.of(Home.current());
    private final StoredImages images = new StoredImages();
    private final DockerService.Start start;

    /** With which status those ended that are deleted then. */
    private final Map<String, Integer> last = new ConcurrentHashMap<>();

    /**
     * The ids of those with {@code --rm} that are being deleted, until their volumes are gone, too.
     */
    private final Set<String> removing = ConcurrentHashMap.newKeySet();

    private volatile Consumer<Container> started = container -> {};

    public Containers(DockerService.Start start) {
        this.start = start;
    }

    /** Who hears of each that clients start, once it runs. */
    public void onStarted(Consumer<Container> listener) {
        started = listener;
    }

    public Vms vms() {
        return vms;
    }

    public StoredImages images() {
        return images;
    }

    // ---- finding

    /** The newest first. */
    public List<Container> list() throws IOException {
        List<Container> all = new ArrayList<>();
        for (StoredVm vm : vms.store().list()) {
            Container container = Container.of(vm);
            if (container != null) {
                all.add(container);
            }
        }

        return all;
    }

    /** The one of a route's {@code id}: its name, its id or the beginning of that. */
    Container get(HttpExchange call) throws DockerException, IOException {
        return get(call.name("id"));
    }

    Container get(String word) throws DockerException, IOException {
        StoredVm vm = vms.store().find(word.replaceFirst("^/", ""));
        Container found = vm == null ? null : Container.of(vm);
        if (found == null) {
            throw new DockerException(
                    DockerException.MISSING, "No such container: %s".formatted(word));
        }
        return found;
    }

    // ---- making and starting

    /** The host name of a container for which nobody has said one, and a name in its networks. */
    static String shortId(String id) {
        return id.substring(0, 12);
    }

    /**
     * Makes one that does not run.
     *
     * @param name empty for any
     * @param warnings receives what is not applied because of other options
     */
    Container create(String name, Fields body, Consumer<String> warnings)
            throws DockerException, IOException {
        StoredImages.Stored image = images.get(body.text("Image"));
        return create(
                name,
                image,
                body,
                warnings,
                folder -> {
                    // The image may be deleted before the first start.
                    RootDisk.ofVm(image.image().disk(), ImageFormat.RAW, folder);
                    ImageStore.keep(image.image(), folder);
                });
    }

    /** Gives a VM its disk. */
    @FunctionalInterface
    public interface Disk {
        /** Makes it, and what is kept of the image, in the folder of the VM. */
        void make(Path folder) throws IOException;
    }

    /** The same with a disk that need not be the image's. */
    public Container create(String name, StoredImages.Stored image, Fields body, Disk disk)
            throws DockerException, IOException {
        return create(name, image, body, warning -> {}, disk);
    }

    private Container create(
            String name,
            StoredImages.Stored image,
            Fields body,
            Consumer<String> warnings,
            Disk disk)
            throws DockerException, IOException {
        ContainerRequest request =
                new ContainerRequest(image, body, other -> get(other).mounts(), warnings);
        boolean made = false;
        try {
            Container container = create(name, image, body, request, disk);
            made = true;
            return container;
        } finally {
            if (!made) {
                request.mounts().discard();
            }
        }
    }

    private Container create(
            String name,
            StoredImages.Stored image,
            Fields body,
            ContainerRequest request,
            Disk disk)
            throws DockerException, IOException {
        String id = VmStore.newId();
        Map<String, String> labels = new LinkedHashMap<>(image.config().strings("Labels"));
        labels.putAll(body.strings("Labels"));
        List<String> running = vms.list(false).stream().map(Vms.Line::name).toList();
        StoredVm other = name.isEmpty() ? null : vms.store().find(name);
        if (running.contains(name) || other != null && name.equals(other.name())) {
            if (other != null && Container.of(other) == null) {
                throw new DockerException(
                        DockerException.CONFLICT,
                        ("Conflict. The container name \"/%s\" is already in use by a VM that is no"
                                        + " container; 'queztl ps -a' lists it.")
                                .formatted(name));
            }
            throw new DockerException(
                    DockerException.CONFLICT,
                    ("Conflict. The container name \"/%s\" is already in use by container \"%s\"."
                                    + " You have to remove (or rename) that container to be able to"
                                    + " reuse that name.")
                            .formatted(name, other == null ? name : other.id()));
        }
        String description = VmSpecJson.write(request.spec(shortId(id)));
        StoredVm vm =
                vms.store()
                        .create(
                                id,
                                new VmMetadata(
                                        Instant.now(),
                                        Path.of(System.getProperty("user.home")),
                                        request.restart(),
                                        false,
                                        labels,
                                        HealthRequest.check(request.health())),
                                description,
                                part -> {
                                    disk.make(part.folder());
                                    OutputLog.begin(part);
                                    new Container(
                                                    part,
                                                    Fields.of(
                                                            about(
                                                                    part, image, request, body,
                                                                    labels)))
                                            .keep();
                                });
        boolean made = false;
        try {
            StoredVm named =
                    name.isEmpty()
                            ? vms.store().nameAnyhow(vm, running::contains)
                            : vms.store().name(vm, name);
            made = true;
            return get(named.id());
        } finally {
            if (!made) {
                vms.store().remove(vm);
            }
        }
    }

    /** What was asked for, with what the image adds to it. */
    private static Map<String, @Nullable Object> about(
            StoredVm vm,
            StoredImages.Stored image,
            ContainerRequest request,
            Fields body,
            Map<String, String> labels)
            throws DockerException {
        Map<String, @Nullable Object> config = new LinkedHashMap<>(body.members());
        Object host = config.remove("HostConfig");
        Object networking = config.remove("NetworkingConfig");
        config.put("Entrypoint", request.entrypoint());
        config.put("Cmd", request.command());
        config.put("Labels", labels);
        Map<String, String> variables = new LinkedHashMap<>();
        for (String each : image.config().texts("Env")) {
            variables.put(each.replaceFirst("=.*", ""), each);
        }
        for (String each : body.texts("Env")) {
            variables.put(each.replaceFirst("=.*", ""), each);
        }
        config.put("Env", List.copyOf(variables.values()));
        if (!request.mounts().declared().isEmpty()) {
            config.put("Volumes", request.mounts().declared());
        }
        Map<String, Object> ports = new LinkedHashMap<>();
        request.exposed().forEach(port -> ports.put(port, Map.of()));
        config.put("ExposedPorts", ports);
        for (String name : List.of("User", "WorkingDir", "StopSignal")) {
            if (body.text(name).isEmpty()) {
                config.put(name, image.config().text(name));
            }
        }
        Map<String, Object> health = request.health().members();
        if (!health.isEmpty()) {
            config.put("Healthcheck", health);
        }
        if (body.text("Hostname").isEmpty()) {
            config.put("Hostname", shortId(vm.id()));
        }
        Map<String, @Nullable Object> about = new LinkedHashMap<>();
        about.put("version", 1);
        about.put("Image", body.text("Image"));
        about.put("Config", config);
        about.put("HostConfig", host == null ? Map.of() : host);
        about.put("NetworkingConfig", networking == null ? Map.of() : networking);
        about.put("Mounts", request.mounts().points().stream().map(MountPoint::stored).toList());
        return about;
    }

    /**
     * Starts one that does not run, and has it deleted afterwards if that is wanted. As with
     * Docker, its program is there then: clients begin to count the seconds that it may take.
     */
    public void start(Container container)
            throws DockerException, IOException, InterruptedException {
        CommandException failure = null;
        try {
            start.start(container.vm(), line -> {});
        } catch (CommandException e) {
            if (!StartFailure.is(e)) {
                throw e;
            }
            failure = e;
        }
        started.accept(container);
        if (container.removes()) {
            removeLater(container, number(container.vm()) - 1);
        }
        if (failure != null) {
            throw StartFailure.answer(failure);
        }
        Terminal.Size size = container.terminal() ? container.host().size("ConsoleSize") : null;
        if (size != null) {
            try (ControlClient client = vms.connect(container.id())) {
                Operations.ask(client, new Operation.Resize(size.rows(), size.columns()));
            } catch (CommandException e) {
                DebugLog.ended(Containers.class, "the first size of a terminal", e); // it has ended
            }
        }
        vms.awaitCommand(container.id());
    }

    /** Has one deleted once its run after another one is over. */
    private void removeLater(Container container, long before) {
        Thread _ =
                Thread.ofVirtual()
                        .name("queztl-docker-rm")
                        .start(() -> {
                            try {
                                int status = awaitEnd(container.vm(), before);
                                Integer _ = last.put(container.id(), status);
                                removing.add(container.id());
                                vms.store().remove(container.vm());
                                removeVolumes(container);
                            } catch (CommandException | DockerException e) {
                                // Somebody else has deleted it, or started it again.
                                DebugLog.ended(Containers.class, "a container with --rm", e);
                            } catch (InterruptedException e) {
                                Thread.currentThread().interrupt();
                            } finally {
                                removing.remove(container.id());
                            }
                        });
    }

    /** Goes on with what an earlier daemon had to do. */
    public void goOn() throws IOException {
        for (Container container : list()) {
            try {
                String build = container.labels().get(BuildVm.LABEL);
                if (build != null) {
                    if (!BuildDisks.exists(StoredImages.steps(), build)) {
                        remove(container, true);
                    }
                } else if (container.removes() && container.vm().run() != null) {
                    removeLater(container, number(container.vm()) - 1);
                }
            } catch (DockerException | CommandException | IOException e) {
                DebugLog.ended(Containers.class, "a container with --rm", e);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
    }

    // ---- ends

    /** How often a VM has been started. */
    static long number(StoredVm vm) {
        VmRun run = vm.run();
        return run == null ? 0 : run.number();
    }

    /** The run whose end is awaited by who says "the next one": that after this number. */
    static long before(StoredVm vm) {
        return number(vm) - (vm.running() ? 1 : 0);
    }

    /**
     * Waits for the end of a run after another one, whoever starts it.
     *
     * @param before the number of that
     * @return its status; that of the last one if the VM is deleted meanwhile
     */
    public int awaitEnd(StoredVm vm, long before) throws InterruptedException {
        int status = 0;
        while (Files.exists(vm.folder())) {
            VmRun run = vm.run();
            if (run == null && vm.runDamage() != null && !vm.running()) {
                break;
            }

            if (run != null && run.number() > before) {
                if (vm.running()) { // else the number may be another process's by now
                    awaitExit(run.pid());
                }
                Integer now = run.status();
                status = now == null ? status : now;
                if (run.ended() != null && !vm.running()) {
                    return status;
                }
            }
            TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
        }
        return last.getOrDefault(vm.id(), status);
    }

    private static void awaitExit(long pid) throws InterruptedException {
        ProcessHandle process = ProcessHandle.of(pid).orElse(null);
        try {
            if (process != null) {
                ProcessHandle _ = process.onExit().get();
            }
        } catch (ExecutionException e) {
            throw new IllegalStateException("waiting for a process", e);
        }
    }

    /** Waits until one is no longer there. */
    void awaitRemoval(StoredVm vm) throws InterruptedException {
        while (Files.exists(vm.folder()) || removing.contains(vm.id())) {
            TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
        }
    }

    /** Deletes the anonymous volumes of a deleted container, unless others use them. */
    public void removeVolumes(Container container) throws DockerException {
        for (MountPoint point : container.mounts()) {
            if (point.anonymous()) {
                VolumeRoutes.removeIfUnused(point.source());
            }
        }
    }

    /** Deletes one; its volumes stay. */
    public void remove(Container container, boolean force)
            throws DockerException, InterruptedException {
        if (Restarts.pending(container.vm())) {
            if (!force) {
                throw new DockerException(
                        DockerException.CONFLICT,
                        ("cannot remove container \"/%s\": container is restarting: stop the container"
                                        + " before removing or force remove")
                                .formatted(container.vm().title()));
            }
            vms.store().change(container.vm(), facts -> facts.wanted(false));
        }
        if (container.vm().running()) {
            if (!force) {
                throw new DockerException(
                        DockerException.CONFLICT,
                        ("cannot remove container \"/%s\": container is running: stop the container"
                                        + " before removing or force remove")
                                .formatted(container.vm().title()));
            }
            Ends.stop(vms, container.vm(), 0);
        }
        VmRun run = container.vm().run();
        Integer status = run == null ? null : run.status();
        if (status != null) {
            Integer _ = last.put(container.id(), status);
        }
        vms.store().remove(container.vm());
    }
}
