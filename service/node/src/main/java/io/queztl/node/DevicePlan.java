package io.queztl.node;

import io.queztl.api.DeviceSet;
import io.queztl.api.VmDefinition;
import io.queztl.api.VmUpdate;
import io.queztl.api.spec.DiskVolumes;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.PublishedPorts;
import io.queztl.api.spec.SharedRoot;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.Volume;
import io.queztl.api.spec.VolumePaths;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.devices.net.user.PortForward;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.RbdName;
import io.queztl.store.snapshot.RestoredState;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.vm.StoredVm;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.Membership;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.ShareConfig;
import io.queztl.vmm.config.VmException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The steps by which a VM loses and gets devices. Making a plan only reads, and refuses what it can
 * foresee.
 */
public final class DevicePlan {
    private static final int SERIAL_CHARS = 20;

    /** One step. */
    sealed interface Step {}

    /** Removes the device that has this position in the description by then. */
    record Remove(int position, DeviceConfig device, @Nullable String mount) implements Step {}

    /** Adds the device that the user has named by this text. */
    record Add(String text, DeviceConfig device, @Nullable String mount) implements Step {}

    private final Home home;
    private final Path folder;
    private final List<Step> steps = new ArrayList<>();
    private VmSpec spec;

    private DevicePlan(Home home, VmSpec start, Path folder, DeviceSet remove, DeviceSet add) {
        this.home = home;
        this.folder = folder;
        spec = start;
        try {
            unpublish(PublishedPorts.parse(remove.ports()));
            remove(remove);
            add.disks().forEach(this::addDisk);
            add.volumes().forEach(this::addVolume);
            add.networks().forEach(this::addInterface);
            if (!add.ports().isEmpty()) {
                spec =
                        spec.toBuilder()
                                .devices(
                                        PublishedPorts.with(
                                                spec.devices(), PublishedPorts.parse(add.ports())))
                                .build();
            }
        } catch (VmException | InvalidPathException e) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT, String.valueOf(e.getMessage()), e);
        }
    }

    /**
     * Plans a change of a VM of this node.
     *
     * @throws CommandException if it is refused
     */
    public static DevicePlan of(Home home, StoredVm vm, VmUpdate change) {
        VmDefinition before = requireChangeable(home, vm);
        DevicePlan plan =
                new DevicePlan(
                        home, before.spec(), vm.metadata().folder(), change.remove(), change.add());
        VmDefinition after = before.withSpec(plan.spec);
        after.validate();
        if (after.placement().failsOver()
                && !change.add().isEmpty()
                && NodeFacts.cannot(home, after, vm).get("failOver") instanceof String why) {
            throw refused(vm, "it has --ha, which is not possible if " + why);
        }
        RestoredState restored = RestoredState.of(vm.folder());
        for (DiskConfig old : before.spec().devices(DiskConfig.class)) {
            if (restored.hasOverlay(old)
                    && plan.steps.stream()
                            .anyMatch(step ->
                                    step instanceof Add add
                                            && add.device instanceof DiskConfig disk
                                            && disk.location().equals(old.location()))) {
                throw refused(
                        vm,
                        "it has its own copy of %s; remove that in a command of its own"
                                .formatted(old.location()));
            }
        }
        return plan;
    }

    /**
     * Returns the definition of a VM whose devices a user may change.
     *
     * @throws CommandException for another VM
     */
    public static VmDefinition requireChangeable(Home home, StoredVm vm) {
        vm.requireHere();
        VmDefinition definition = StoredDefinition.read(vm, home);
        if (obstacle(vm, definition) instanceof String reason) {
            throw refused(vm, reason);
        }
        return definition;
    }

    /** Returns why none of a VM's devices can be changed; null if they can. */
    static @Nullable String obstacle(StoredVm vm, VmDefinition definition) {
        if (Files.exists(vm.folder().resolve(StoredVm.CONTAINER))) {
            return "it is a container of Docker's API; create it again with other options";
        }
        if (definition.placement().group() != null) {
            return "it is a member of a group; update the group";
        }
        return RestoredState.of(vm.folder()).willResume()
                ? "it has yet to resume its snapshot; start it first"
                : null;
    }

    static CommandException refused(StoredVm vm, String reason) {
        return new CommandException(
                ErrorCode.CONFLICT, "cannot change VM '%s': %s.".formatted(vm.title(), reason));
    }

    /**
     * Returns a VM with a plain interface and only these devices, which shows what they need of a
     * host.
     */
    public static VmSpec alone(Home home, DeviceSet added) {
        VmSpec bare =
                VmSpec.builder(new Guest.Stock(null, new Guest.Linux(null, false, false, false)))
                        .userNetwork()
                        .agent()
                        .build();
        return new DevicePlan(home, bare, Path.of("/"), DeviceSet.NONE, added).spec;
    }

    /** The VM after the change. */
    VmSpec spec() {
        return spec;
    }

    /** Ports are unpublished before these, and published after them. */
    List<Step> steps() {
        return steps;
    }

    // ---- removing

    private void unpublish(List<PortForward> patterns) {
        List<PortForward> ports = PublishedPorts.of(spec.devices());
        for (PortForward pattern : patterns) {
            if (ports.stream().noneMatch(port -> PublishedPorts.matches(pattern, port))) {
                throw missing("published port", pattern.toString(), ports);
            }
        }
        spec = spec.toBuilder().devices(PublishedPorts.without(spec.devices(), patterns)).build();
    }

    private void remove(DeviceSet set) {
        SortedSet<Integer> positions = new TreeSet<>();
        set.disks().forEach(name -> positions.add(find("disk", name, this::diskNames)));
        set.volumes().forEach(name -> positions.add(find("volume", name, this::volumeNames)));
        set.networks()
                .forEach(name ->
                        positions.add(find("network interface", name, this::interfaceNames)));
        for (int position : positions.reversed()) {
            DeviceConfig device = spec.devices().get(position);
            if (!PublishedPorts.of(List.of(device)).isEmpty()) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "cannot remove the interface: it has published ports; add --unpublish.");
            }
            if (spec.guest() instanceof Guest.Image image
                    && image.publishAll()
                    && isUserMode(device)
                    && spec.devices().stream().limit(position).noneMatch(DevicePlan::isUserMode)) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "cannot remove the interface: it has the ports of --publish-all; create the VM without that.");
            }
            steps.add(new Remove(position, device, mount(device)));
            spec = spec.withoutDevice(position);
        }
    }

    private static boolean isUserMode(DeviceConfig device) {
        return device instanceof NetConfig net && net.link() instanceof NetConfig.UserLink;
    }

    private @Nullable String mount(DeviceConfig device) {
        return spec.mounts().get(VmSpec.mountKey(device));
    }

    /** Returns the position of the only device that has a name. */
    private int find(String kind, String name, IntFunction<List<String>> names) {
        List<Integer> found = new ArrayList<>();
        List<String> known = new ArrayList<>();
        for (int i = 0; i < spec.devices().size(); i++) {
            List<String> own =
                    names.apply(i).stream().filter(each -> !each.isEmpty()).distinct().toList();
            if (own.contains(name)) {
                found.add(i);
            }
            if (!own.isEmpty()) {
                known.add(String.join(" = ", own));
            }
        }
        if (found.isEmpty()) {
            throw missing(kind, name, known);
        }
        if (found.size() > 1) {
            throw CommandException.usage(
                    "the VM has more than one %s '%s'; use another name of %s."
                            .formatted(kind, name, String.join(", ", known)));
        }
        return found.getFirst();
    }

    private static CommandException missing(String kind, String name, List<?> known) {
        return new CommandException(
                ErrorCode.NOT_FOUND,
                "the VM has no %s '%s'; it has %s."
                        .formatted(
                                kind,
                                name,
                                known.isEmpty()
                                        ? "none"
                                        : known.stream()
                                                .map(String::valueOf)
                                                .collect(Collectors.joining(", "))));
    }

    private List<String> diskNames(int position) {
        return spec.devices().get(position) instanceof DiskConfig disk
                        && mount(disk) == null
                        && !disk.equals(SharedRoot.of(spec))
                ? List.of(disk.serial(), fileName(disk), location(disk))
                : List.of();
    }

    private static String fileName(DiskConfig disk) {
        return disk.format() == ImageFormat.RBD
                ? RbdName.parse(disk.location()).image()
                : disk.location().substring(disk.location().lastIndexOf('/') + 1);
    }

    private String location(DiskConfig disk) {
        return disk.format().remote()
                ? disk.location()
                : folder.resolve(disk.location()).normalize().toString();
    }

    private List<String> volumeNames(int position) {
        return switch (spec.devices().get(position)) {
            case ShareConfig share ->
                    List.of(
                            Objects.toString(mount(share), share.tag()),
                            Objects.toString(VolumePaths.nameAround(share.folder()), ""));
            case DiskConfig disk when mount(disk) instanceof String path ->
                    List.of(path, Objects.toString(DiskVolumes.name(disk, home), ""));
            default -> List.of();
        };
    }

    private List<String> interfaceNames(int position) {
        if (!(spec.devices().get(position) instanceof NetConfig net)) {
            return List.of();
        }
        List<String> names = new ArrayList<>();
        names.add(
                Long.toString(
                        spec.devices().stream()
                                .limit(position)
                                .filter(NetConfig.class::isInstance)
                                .count()));
        names.addAll(
                switch (net.link()) {
                    // An interface in several networks must not go with one of them.
                    case NetConfig.UserLink user ->
                            List.of(
                                    user.networks().size() == 1
                                            ? user.networks().getFirst().network()
                                            : "user");
                    case NetConfig.TapLink tap -> List.of("tap", tap.name());
                    case NetConfig.PasstLink _ -> List.of("passt");
                    case NetConfig.SwitchLink _ -> List.of("switch");
                });
        names.add(Objects.toString(net.mac(), ""));
        return names;
    }

    // ---- adding

    private void add(String text, DeviceConfig device, @Nullable String mount) {
        if (device instanceof DiskConfig disk
                && spec.devices(DiskConfig.class).stream()
                        .anyMatch(other ->
                                location(other).equals(location(disk))
                                        || other.serial().equals(disk.serial()))) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "cannot add '%s': the VM has that disk or serial number already."
                            .formatted(text));
        }
        steps.add(new Add(text, device, mount));
        spec = spec.withDevice(device, mount);
    }

    private void addDisk(String text) {
        DiskConfig disk = DiskConfig.parse(text);
        if (!disk.format().remote()) {
            requireAbsolute(Path.of(disk.location()));
        }
        if (disk.serial().startsWith("queztl-")) {
            throw CommandException.usage(
                    "serial numbers that start with 'queztl-' are reserved; choose another.");
        }
        add(text, disk.serial().isEmpty() ? disk.withSerial(freeSerial(disk)) : disk, null);
    }

    /** Unlike its path, a disk's serial number stays the same on another node. */
    private String freeSerial(DiskConfig disk) {
        String name =
                fileName(disk).replaceAll("[^\\w.-]", "_").replaceFirst("^queztl-", "queztl_");
        List<String> taken =
                spec.devices(DiskConfig.class).stream().map(DiskConfig::serial).toList();
        for (int number = 1; ; number++) {
            String suffix = number == 1 && !name.isEmpty() ? "" : "." + number;
            String serial =
                    name.substring(0, Math.min(name.length(), SERIAL_CHARS - suffix.length()))
                            + suffix;
            if (!taken.contains(serial)) {
                return serial;
            }
        }
    }

    private void addVolume(String text) {
        Volume volume = new SpecResolver(home).volumes(List.of(text)).getFirst();
        requireAbsolute(volume.folder());
        if (spec.mounts().values().stream()
                .anyMatch(path ->
                        (path + "/")
                                .replaceAll("/+", "/")
                                .equals((volume.path() + "/").replaceAll("/+", "/")))) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "the VM has a volume at %s already; choose another path."
                            .formatted(volume.path()));
        }
        List<String> taken = spec.devices().stream().map(VmSpec::mountKey).toList();
        int index = 0;
        while (taken.contains(VmSpec.mountKey(volume.device(index)))) {
            index++;
        }
        add(text, volume.device(index), volume.path());
    }

    private void addInterface(String text) {
        NetConfig card =
                NetConfig.parseAny(text, RuntimeFolder.of(home).path().resolve("switches"));
        if (card.link() instanceof NetConfig.UserLink user) {
            for (Membership each : user.networks()) {
                new SpecResolver(home).requireNetwork(each.network());
                VmSpec _ = spec.withNetwork(each);
            }
        } else if (card.link() instanceof NetConfig.PasstLink passt) {
            requireAbsolute(passt.socket());
        }
        if (card.capture() instanceof Path file) {
            requireAbsolute(file);
        }
        add(text, card, null);
    }

    private static void requireAbsolute(Path path) {
        if (!path.isAbsolute()) {
            throw CommandException.usage("cannot add '%s': give an absolute path.".formatted(path));
        }
    }
}
