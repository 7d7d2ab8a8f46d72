package io.queztl.docker.container;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.json.Json;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.Fields;
import io.queztl.linux.DurableFiles;
import io.queztl.node.NetworkUse;
import io.queztl.store.vm.Restarts;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmDamage;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.Membership;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.ShareConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A VM of an image as Docker sees it.
 *
 * @param about what was asked for, with what the image adds: {@code Image}, {@code Config}, {@code
 *     HostConfig}, {@code Mounts}
 */
public record Container(StoredVm vm, Fields about) {
    private static final String FILE = VmDamage.CONTAINER;

    /**
     * The one that a VM is; null if it is of no image, or has just been deleted. A damaged VM is a
     * container with what is still known of it, so that clients can list and remove it.
     */
    public static @Nullable Container of(StoredVm vm) {
        try {
            Object about = Json.parse(Files.readString(vm.folder().resolve(FILE)));
            if (about instanceof Map<?, ?> members && VmDamage.isKnown(members)) {
                return new Container(vm, Fields.of(members));
            }
        } catch (IOException | Json.SyntaxException e) {
            // It was made by 'queztl run -d', or the file is damaged: the description says most.
        }
        try {
            VmSpec spec = VmSpecJson.read(vm.description());
            return spec.guest() instanceof Guest.Image image && !image.init()
                    ? new Container(vm, Fields.of(ofRun(vm, spec, image)))
                    : null;
        } catch (CommandException e) {
            return vm.exists()
                    ? new Container(
                            vm,
                            Fields.of(
                                    Map.of(
                                            "Image",
                                            "",
                                            "Config",
                                            Map.of("Labels", Map.of()),
                                            "HostConfig",
                                            Map.of())))
                    : null;
        }
    }

    /** What {@code queztl run -d} has made. */
    private static Map<String, @Nullable Object> ofRun(
            StoredVm vm, VmSpec spec, Guest.Image image) {
        List<String> variables = new ArrayList<>();
        image.changes()
                .environment()
                .forEach((name, value) -> value.ifPresent(v -> variables.add(name + "=" + v)));
        Map<String, @Nullable Object> config = new LinkedHashMap<>();
        config.put("Image", image.image());
        config.put("Cmd", image.command());
        config.put("Env", variables);
        config.put("Tty", spec.tty());
        config.put("OpenStdin", spec.interactive());
        config.put("Labels", Map.of());
        Map<String, @Nullable Object> about = new LinkedHashMap<>();
        about.put("Image", image.image());
        about.put("Config", config);
        about.put("HostConfig", ContainerResources.of(spec));
        List<Map<String, Object>> mounts = new ArrayList<>();
        for (DeviceConfig device : spec.devices()) {
            if (device instanceof ShareConfig share) {
                mounts.add(
                        MountPoint.ofShare(
                                        share,
                                        spec.mounts()
                                                .getOrDefault(share.tag(), "/mnt/" + share.tag()),
                                        vm.facts().folder())
                                .stored());
            }
        }
        about.put("Mounts", mounts);
        return about;
    }

    /** Has it kept. */
    void keep() throws IOException {
        DurableFiles.write(vm.folder().resolve(FILE), Json.write(about.members()) + "\n");
    }

    public String id() {
        return vm.id();
    }

    /** As the client has named it. */
    public String image() throws DockerException {
        return about.text("Image");
    }

    public Fields config() throws DockerException {
        return about.object("Config");
    }

    public Fields host() throws DockerException {
        return about.object("HostConfig");
    }

    /** "bridge" or "none"; null if it was made for a network with a name. */
    @Nullable String builtInNetwork() throws DockerException {
        return switch (host().text("NetworkMode")) {
            case "", "default", "bridge" -> "bridge";
            case "none" -> "none";
            default -> null;
        };
    }

    /** The networks with names that it is in now, or will be at its next start. */
    List<Membership> networks() {
        try {
            return NetworkUse.networks(VmSpecJson.read(vm.description()));
        } catch (CommandException e) {
            return List.of(); // it is being deleted, which no list is to fail for
        }
    }

    /**
     * The Ethernet address that it was given; empty if its VM chooses one.
     *
     * @param network whose interface is meant; null for the first interface
     */
    String macAddress(@Nullable String network) {
        try {
            for (DeviceConfig device : VmSpecJson.read(vm.description()).devices()) {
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
    List<MountPoint> mounts() throws DockerException {
        List<MountPoint> mounts = new ArrayList<>();
        if (about.members().containsKey("Mounts")) {
            for (Fields each : about.objects("Mounts")) {
                mounts.add(MountPoint.ofStored(each));
            }
            return mounts;
        }
        // Without that list, what has no source is a folder on the container's own disk.
        for (String bind : host().texts("Binds")) {
            mounts.add(MountPoint.ofBind(bind));
        }
        for (Fields each : host().objects("Mounts")) {
            if (!each.text("Type").equals("tmpfs") && each.says("Source")) {
                mounts.add(MountPoint.ofMount(each));
            }
        }
        return mounts;
    }

    /** Whether it runs, or its restart policy is about to start it. */
    boolean active() {
        return vm.running() || Restarts.pending(vm);
    }

    /** Whether its streams are one, as they are. */
    boolean terminal() throws DockerException {
        return config().flag("Tty");
    }

    /** Deleted once it has ended. */
    boolean removes() throws DockerException {
        return host().flag("AutoRemove");
    }

    public Map<String, String> labels() throws DockerException {
        return config().strings("Labels");
    }

    /** The program and its arguments. */
    List<String> words() throws DockerException {
        List<String> words = new ArrayList<>(config().texts("Entrypoint"));
        words.addAll(config().texts("Cmd"));
        return words;
    }
}
