package io.queztl.docker.container;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.Restart;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.cluster.ContainerState;
import io.queztl.docker.http.DockerException;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Log;
import io.queztl.node.VmDamage;
import io.queztl.store.snapshot.RestoredState;
import io.queztl.store.snapshot.SavedContainer;
import io.queztl.store.vm.OutputLog;
import io.queztl.store.vm.Restarts;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmRun;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.Membership;
import io.queztl.vmm.config.NetConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A VM that runs an image's command, as Docker sees it.
 *
 * @param about the request that created it, merged with the image's configuration: {@code Image},
 *     {@code Config}, {@code HostConfig}, {@code Mounts}
 */
public record Container(StoredVm vm, JsonObject about, Home home) {
    private static final String FILE = StoredVm.CONTAINER;

    /**
     * The container of a VM; null if the VM does not run an image's command, or has just been
     * deleted. A damaged VM is a container with whatever can still be read, so that clients can
     * list and remove it.
     */
    public static @Nullable Container of(StoredVm vm, Home home) {
        try {
            Object about = Json.parse(Files.readString(vm.folder().resolve(FILE)));
            if (about instanceof Map<?, ?> members && VmDamage.isKnown(members)) {
                return new Container(vm, JsonObject.of(members), home);
            }
        } catch (IOException | Json.SyntaxException e) {
            // Another front end has created it, or the file is damaged: use the VM's spec.
        }
        try {
            VmSpec spec = VmSpecJson.read(vm.description(), home);
            return spec.guest() instanceof Guest.Image image && !image.init()
                    ? new Container(vm, DerivedRequest.of(vm, spec, image, home), home)
                    : null;
        } catch (CommandException e) {
            return vm.exists()
                    ? new Container(
                            vm,
                            JsonObject.of(
                                    Map.of(
                                            "Image",
                                            "",
                                            "Config",
                                            Map.of("Labels", Map.of()),
                                            "HostConfig",
                                            Map.of())),
                            home)
                    : null;
        }
    }

    /** Writes {@code container.json}. */
    void save() throws IOException {
        DurableFiles.write(vm.folder().resolve(FILE), Json.write(about.members()) + "\n");
    }

    /** Its {@code HostConfig}, with the changes that any front end has made to the VM since. */
    Map<String, @Nullable Object> currentHost() throws DockerException {
        Map<String, @Nullable Object> members = new LinkedHashMap<>(host().members());
        Restart restart = vm.metadata().restart();
        if (!restart.equals(ContainerRequest.restart(host().object("RestartPolicy")))) {
            members.put(
                    "RestartPolicy",
                    Map.of(
                            "Name",
                            restart.toString().replaceFirst(":.*", ""),
                            "MaximumRetryCount",
                            (long) restart.times()));
        }
        try {
            if (about.members().containsKey("version")) {
                members.putAll(new ContainerResources(host()).changesIn(spec()));
            }
        } catch (CommandException e) {
            Log.debug(Container.class, "the spec of a damaged container", e);
        }
        return members;
    }

    /** The spec of its VM, as stored now. */
    public VmSpec spec() {
        return VmSpecJson.read(vm.description(), home);
    }

    static DockerException notFound(String name) {
        return new DockerException(
                DockerException.NOT_FOUND, "No such container: %s".formatted(name));
    }

    /**
     * The first 12 digits of an id: the default host name, and a name in the container's networks.
     */
    public static String shortId(String id) {
        return id.substring(0, 12);
    }

    /** How often it has been started. */
    public long runs() {
        VmRun run = vm.run();
        return run == null ? 0 : run.number();
    }

    /** What the engines of all nodes can know of it. */
    public ContainerState state() {
        JsonObject config = config();
        long runs = runs();
        return new ContainerState(
                id(),
                vm.title(),
                vm.metadata().created(),
                config.text("User"),
                terminal(),
                config.flag("OpenStdin"),
                config.flag("StdinOnce"),
                Files.exists(OutputLog.file(vm)),
                vm.running(),
                runs,
                exitStatus());
    }

    /** The exit status of its last run; 0 if there is none. */
    int exitStatus() {
        VmRun run = vm.run();
        return run == null ? 0 : Objects.requireNonNullElse(run.status(), 0);
    }

    /** The names of its anonymous volumes. */
    public List<String> anonymousVolumes() throws DockerException {
        return mounts().stream().filter(MountPoint::anonymous).map(MountPoint::source).toList();
    }

    /**
     * Its host name, if its guest may have that of a saved container in {@code HOSTNAME}; else
     * null.
     */
    public @Nullable String changedHostName() {
        return SavedContainer.isIn(RestoredState.of(vm.folder()).snapshot())
                        && config().textOrTexts("Env").stream()
                                .noneMatch(each -> each.startsWith("HOSTNAME="))
                ? config().text("Hostname")
                : null;
    }

    /** The id of its VM. */
    public String id() {
        return vm.id();
    }

    /** The image's name as the client gave it. */
    public String image() {
        return about.text("Image");
    }

    public JsonObject config() {
        return about.object("Config");
    }

    public JsonObject host() {
        return about.object("HostConfig");
    }

    /**
     * "bridge", "host" or "none"; null if it was created in a named network, or in another
     * container's.
     */
    @Nullable String builtInNetwork() {
        return switch (host().text("NetworkMode")) {
            case "", "default", "bridge" -> "bridge";
            case "none" -> "none";
            case SharedNetwork.HOST -> SharedNetwork.HOST;
            default -> null;
        };
    }

    /** The id of the container whose network it has joined; null if there is none. */
    @Nullable String networkOwner() {
        String mode = host().text("NetworkMode");
        return mode.startsWith(SharedNetwork.CONTAINER)
                ? mode.substring(SharedNetwork.CONTAINER.length())
                : null;
    }

    /** The named networks that it is in now, or will join at its next start. */
    List<Membership> networks() {
        try {
            return spec().networks();
        } catch (CommandException e) {
            return List.of(); // it is being deleted, which must not fail a list
        }
    }

    /** The settings that a client has asked for in a network, which it names by name or id. */
    JsonObject endpoint(String name, String id) {
        JsonObject all = about.object("NetworkingConfig").object("EndpointsConfig");
        return all.object(all.get(name) != null ? name : id);
    }

    /** Stores the settings that a client has asked for in a network. */
    void saveEndpoint(String network, JsonObject endpoint) throws IOException {
        if (about.get("version") != null) {
            JsonObject all = about.object("NetworkingConfig").object("EndpointsConfig");
            all.members().put(network, endpoint.members());
            JsonObject changed = JsonObject.of(about.members());
            changed.members().put("NetworkingConfig", Map.of("EndpointsConfig", all.members()));
            new Container(vm, changed, home).save();
        }
    }

    /**
     * The configured MAC address; empty if the VM chooses one.
     *
     * @param network whose interface is meant; null for the first interface
     */
    String macAddress(@Nullable String network) {
        try {
            for (DeviceConfig device : spec().devices()) {
                if (device instanceof NetConfig card
                        && (network == null
                                || card.link() instanceof NetConfig.UserLink link
                                        && link.networks().stream()
                                                .anyMatch(
                                                        each -> each.network().equals(network)))) {
                    return Objects.toString(card.mac(), "");
                }
            }
            return "";
        } catch (CommandException e) {
            return ""; // it is being deleted
        }
    }

    /** Its binds and volumes. */
    public List<MountPoint> mounts() throws DockerException {
        List<MountPoint> mounts = new ArrayList<>();
        if (about.members().containsKey("Mounts")) {
            for (JsonObject each : about.objects("Mounts")) {
                mounts.add(MountPoint.ofStored(each));
            }
            return mounts;
        }
        // Older versions stored no list; a mount without a source is then a folder on the
        // container's own disk.
        for (String bind : host().textOrTexts("Binds")) {
            mounts.add(MountPoint.ofBind(bind));
        }
        for (JsonObject each : host().objects("Mounts")) {
            if (!each.text("Type").equals("tmpfs") && each.isSet("Source")) {
                mounts.add(MountPoint.ofMount(each));
            }
        }
        return mounts;
    }

    /** Whether it is running, or its restart policy is about to start it. */
    boolean active() {
        return vm.running() || Restarts.pending(vm);
    }

    /** Whether it has a terminal, whose output is not multiplexed. */
    public boolean terminal() {
        return config().flag("Tty");
    }

    /** Whether it is removed when it exits ({@code --rm}). */
    boolean autoRemove() {
        return host().flag("AutoRemove");
    }

    public Map<String, String> labels() {
        return config().strings("Labels");
    }

    /** The program and its arguments. */
    List<String> arguments() {
        List<String> arguments = new ArrayList<>(config().textOrTexts("Entrypoint"));
        arguments.addAll(config().textOrTexts("Cmd"));
        return arguments;
    }
}
