package io.queztl.cluster.backup;

import io.queztl.api.resource.NetworkRequest;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.PublishedPorts;
import io.queztl.api.spec.RelaySettings;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VolumePaths;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.json.JsonObject;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.Membership;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.ShareConfig;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Makes a restored VM a copy, which can run beside its original and reaches nothing that the
 * original writes. It has networks of its own, where it has the original's names. It has none of
 * the original's ports, addresses, sockets and writable folders, and is not part of its Compose
 * project.
 */
final class Copies {
    private static final String COMPOSE = "com.docker.compose.";

    private final String name;
    private final String original;
    private final String suffix;
    private final Collection<String> restored;

    /** The empty volumes that stand in for folders of the host, by their paths in the guest. */
    private final Map<String, String> standIns = new HashMap<>();

    /** The warnings about what the copy lacks. */
    private final Set<String> remarks = new LinkedHashSet<>();

    /**
     * @param suffix follows the names of its networks
     * @param restored the ids of the VMs of its restore
     */
    Copies(String name, String original, String suffix, Collection<String> restored) {
        this.name = name;
        this.original = original;
        this.suffix = suffix;
        this.restored = restored;
    }

    static Map<String, String> withoutProject(Map<String, String> labels) {
        Map<String, String> others = new TreeMap<>(labels);
        others.keySet().removeIf(key -> key.startsWith(COMPOSE));
        return others;
    }

    /** Adds a warning. */
    void lacks(String what) {
        remarks.add("'%s' is a copy of '%s', so it %s".formatted(name, original, what));
    }

    Set<String> remarks() {
        return remarks;
    }

    /**
     * Returns the description of the copy.
     *
     * @param own whether a folder is one of its restored volumes
     * @param standIn plans an empty volume for a folder, and returns the volume's folder
     */
    VmSpec of(VmSpec spec, Predicate<Path> own, UnaryOperator<Path> standIn) {
        if (!PublishedPorts.of(spec.devices()).isEmpty()
                || spec.networks().stream().anyMatch(each -> each.address() != null)) {
            lacks("has none of its ports and addresses");
        }
        List<DeviceConfig> devices = new ArrayList<>(spec.devices());
        devices.replaceAll(device ->
                switch (device) {
                    case NetConfig card -> of(card);
                    case ShareConfig share when share.writable() && !own.test(share.folder()) ->
                            of(share, spec.mounts().get(share.tag()), standIn);
                    case DiskConfig disk
                            when disk.format().remote() && !disk.readOnly() && !disk.snapshot() ->
                            throw new CommandException(
                                    ErrorCode.CONFLICT,
                                    "cannot make a copy of '%s': both would write to %s; restore it in place of the original."
                                            .formatted(original, disk.location()));
                    default -> device;
                });
        return spec.with(null, of(spec.guest()), devices);
    }

    private NetConfig of(NetConfig card) {
        List<Membership> networks =
                card.link() instanceof NetConfig.UserLink link ? link.networks() : List.of();
        return new NetConfig(card.link(), null, card.mtu(), null)
                .forwarding(List.of())
                .in(networks.stream().map(this::of).toList());
    }

    private Membership of(Membership member) {
        Set<String> aliases = new LinkedHashSet<>(member.aliases());
        aliases.add(original);
        return new Membership(
                member.network() + suffix,
                List.copyOf(aliases),
                null,
                member.links(),
                member.anywhere().settings());
    }

    private ShareConfig of(ShareConfig share, @Nullable String mount, UnaryOperator<Path> standIn) {
        if (share.isFile()) {
            lacks("can only read " + share.target());
            return new ShareConfig(
                    share.folder(),
                    share.tag(),
                    false,
                    share.user(),
                    share.group(),
                    share.subpath(),
                    share.fill(),
                    share.protocol());
        }
        Path folder = standIn.apply(share.target());
        String volume = Objects.requireNonNull(VolumePaths.nameAround(folder));
        lacks(
                "has the empty volume '%s' in place of the folder %s"
                        .formatted(volume, share.target()));
        if (mount != null) {
            standIns.put(mount, volume);
        }
        return new ShareConfig(
                folder,
                share.tag(),
                true,
                share.user(),
                share.group(),
                null,
                null,
                share.protocol());
    }

    private Guest of(Guest guest) {
        if (!(guest instanceof Guest.Image image)
                || !(image.surroundings().relay() instanceof RelaySettings relay)) {
            return guest;
        }
        relay.sockets().forEach(socket -> lacks("does not have the socket " + socket.host()));
        boolean inside = relay.ports() == null || restored.contains(relay.ports());
        if (!inside) {
            lacks("does not share " + new RelaySettings(List.of(), relay.ports()).tie());
        }
        return image.with(
                image.surroundings()
                        .with(new RelaySettings(List.of(), inside ? relay.ports() : null)));
    }

    /**
     * Returns the networks of the copy.
     *
     * @param joined those that the original is in
     * @param saved the settings of some of them
     */
    List<NetworkRequest> networks(List<Membership> joined, List<NetworkRequest> saved) {
        List<NetworkRequest> own = new ArrayList<>();
        for (Membership member : joined) {
            NetworkRequest like =
                    saved.stream()
                            .filter(each -> each.name().equals(member.network()))
                            .findAny()
                            .orElse(NetworkRequest.named(member.network()));
            own.add(
                    new NetworkRequest(
                            member.network() + suffix,
                            null,
                            null,
                            like.internal(),
                            withoutProject(like.labels())));
        }
        return own;
    }

    /** Returns the volumes that stand in for a container's folders, by the sources of those. */
    Map<String, String> standIns(JsonEdit container) {
        Map<String, String> bySource = new HashMap<>();
        for (JsonObject mount : JsonObject.of(container.members()).objects("Mounts")) {
            if (standIns.get(mount.text("Target")) instanceof String volume) {
                bySource.put(mount.text("Source"), volume);
            }
        }
        return bySource;
    }

    /**
     * Changes what a Docker client has asked for in the same way.
     *
     * @param networks the original's
     */
    void edit(JsonEdit container, List<Membership> networks) {
        container.edit(_ -> Map.of(), "HostConfig", "PortBindings");
        container.editMembers(
                (key, value) -> key.equals("Links") ? List.of() : value, "HostConfig");
        container.edit(_ -> Map.of(), "NetworkingConfig");
        container.edit(_ -> "", "Config", "MacAddress");
        Map<String, String> labels =
                JsonObject.of(container.members()).object("Config").strings("Labels");
        container.edit(_ -> withoutProject(labels), "Config", "Labels");
        container.edit(
                mode -> {
                    if (mode.equals("none")
                            || restored.stream().anyMatch(id -> mode.equals("container:" + id))) {
                        return mode;
                    }
                    return networks.isEmpty() ? "default" : networks.getFirst().network() + suffix;
                },
                "HostConfig",
                "NetworkMode");
    }
}
