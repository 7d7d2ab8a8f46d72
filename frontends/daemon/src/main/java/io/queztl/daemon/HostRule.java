package io.queztl.daemon;

import io.queztl.api.DeviceSet;
import io.queztl.api.Node;
import io.queztl.api.RestoreOptions;
import io.queztl.api.VmDefinition;
import io.queztl.api.VmDetails;
import io.queztl.api.VmUpdate;
import io.queztl.api.needs.Need;
import io.queztl.api.needs.Need.Kind;
import io.queztl.api.needs.VmNeeds;
import io.queztl.api.resource.VolumeInfo;
import io.queztl.api.spec.DiskVolumes;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageReference;
import io.queztl.api.spec.SharedRoot;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.Volume;
import io.queztl.api.spec.VolumePaths;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.guests.registry.Registry;
import io.queztl.images.disk.ImageFormat;
import io.queztl.node.DevicePlan;
import io.queztl.store.snapshot.CloneSpec;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.ShareConfig;
import io.queztl.vmm.snapshot.SavedMachine;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Keeps all but admins from a host's files, sockets, devices and networks. It lists what is
 * harmless, so a new kind of {@link Need} is refused. Each check throws {@link ErrorCode#DENIED}.
 */
final class HostRule {
    private static final Set<Kind> HARMLESS =
            EnumSet.of(
                    Kind.NETWORK,
                    Kind.ALL_PORTS,
                    Kind.GPU,
                    Kind.SCREEN,
                    Kind.BALLOON,
                    Kind.REBOOT,
                    Kind.CPU_LIMIT,
                    Kind.SOFTWARE_CPU,
                    Kind.NESTED_VMS);

    /** What only an admin gives to a VM, but which leads from its guest to nothing of the host. */
    private static final Set<Kind> GRANTED =
            EnumSet.of(Kind.FIXED_PORT, Kind.SCREEN_PORT, Kind.PERSISTENT_DISK, Kind.OTHER_NODES);

    private final Node node;
    private final Home home;

    HostRule(Node node, Home home) {
        this.node = node;
        this.home = home;
    }

    private static CommandException denied(String what) {
        return new CommandException(
                ErrorCode.DENIED,
                "only an admin can use %s; ask an admin to run this command.".formatted(what));
    }

    /** Checks a VM that is to be created. */
    void checkNew(VmDefinition vm) {
        if (vm.spec().guest() instanceof Guest.Image image && image.pull() != Guest.Pull.NEVER) {
            ImageReference name = ImageReference.parse(image.image());
            if (image.pull() == Guest.Pull.ALWAYS
                    || node.images().list().stream()
                            .noneMatch(stored -> stored.name().equals(name.toString()))) {
                checkRegistry(name);
            }
        }
        checkRequested(vm.spec());
    }

    private void checkRequested(VmSpec spec) {
        if (tie(spec, spec.devices(), Set.of()) instanceof String what) {
            throw denied(what);
        }
    }

    /** Checks a VM that is to be entered, copied or changed. */
    void checkExisting(VmDetails vm) {
        if (reserved(vm) instanceof String what) {
            throw denied(what);
        }
    }

    /** Checks a VM whose name a new VM would take. */
    void checkDisplaced(VmDetails vm) {
        if (reserved(vm) instanceof String what) {
            throw new CommandException(
                    ErrorCode.DENIED,
                    "only an admin can displace %s; choose another name.".formatted(what));
        }
    }

    /** Describes a VM that only an admin can use; null for any other. */
    private @Nullable String reserved(VmDetails vm) {
        if (vm.definition() == null) {
            return "VM '%s', whose description is not stored or cannot be read"
                    .formatted(vm.info().name());
        }
        VmSpec spec = vm.definition().spec();
        List<DeviceConfig> devices = new ArrayList<>(spec.devices());
        devices.remove(SharedRoot.of(spec));
        devices.removeIf(device -> device instanceof DiskConfig disk && isRestoredCopy(disk));
        return tie(spec, devices, GRANTED) instanceof String what
                ? "VM '%s', which has %s".formatted(vm.info().name(), what)
                : null;
    }

    /** Checks the members of a group that is to be changed. */
    void checkGroup(String name, VmSpec members) {
        if (tie(members, members.devices(), GRANTED) instanceof String what) {
            throw denied("group '%s', whose members have %s".formatted(name, what));
        }
    }

    /** Checks the VM of a snapshot. */
    void checkSaved(VmSpec spec) {
        List<DeviceConfig> devices = new ArrayList<>(CloneSpec.requestedDevices(spec));
        devices.removeIf(device ->
                device instanceof DiskConfig disk
                        && SavedMachine.has(disk)
                        && (DiskVolumes.isVolume(disk) || isRestoredCopy(disk)));
        if (tie(spec, devices, GRANTED) instanceof String what) {
            throw denied("a snapshot whose VM has " + what);
        }
    }

    private static boolean isRestoredCopy(DiskConfig disk) {
        return !disk.format().remote()
                && disk.location().matches("(.*/[0-9a-f]{64}/)?restored/disk[0-9]+\\.qcow2");
    }

    void checkRestore(RestoreOptions options) {
        if (options.nodes() != null && options.nodes() > 1) {
            throw denied("--nodes");
        }
        checkRequested(
                DevicePlan.alone(home, DeviceSet.NONE).toBuilder()
                        .publish(options.ports())
                        .build());
    }

    /** Compares the update with its harmless parts, so a new part is refused. */
    void checkUpdate(VmUpdate change) {
        DeviceSet added = change.add();
        VmUpdate harmless =
                new VmUpdate(
                                change.name(),
                                change.restart(),
                                change.cpus(),
                                change.memoryBytes(),
                                change.limits())
                        .withHa(change.ha())
                        .withMaximum(change.maxCpus(), change.maxMemoryBytes())
                        .withRestarts(change.restarts())
                        .adding(added)
                        .removing(change.remove());
        if (!change.equals(harmless)) {
            throw denied(change.storage() == null ? "this kind of update" : change.storage());
        }
        checkSources(added.disks(), added.volumes());
        checkRequested(DevicePlan.alone(home, added));
    }

    /**
     * Checks disks and volumes as typed, before they are looked up, which would show whether a file
     * exists.
     */
    void checkSources(List<String> disks, List<String> volumes) {
        if (!disks.isEmpty()) {
            throw denied("the disk " + disks.getFirst());
        }
        for (String text : volumes) {
            Volume _ =
                    Volume.parse(
                            text,
                            source -> {
                                if (!VolumePaths.isName(source)
                                        || node.volumes().locate(source) == null) {
                                    throw denied(
                                            "the folder %s, which is not a volume"
                                                    .formatted(source));
                                }
                                return VolumePaths.folder(home, source);
                            });
        }
    }

    static void checkRegistry(ImageReference image) {
        if (Registry.isLoopback(image.registry())) {
            throw denied("the host's own port " + image.registry());
        }
    }

    static void checkBridge(@Nullable String bridge) {
        if (bridge != null) {
            throw denied("the bridge " + bridge);
        }
    }

    /** Names the first thing of the host that a VM with these devices has; null for none. */
    private @Nullable String tie(VmSpec spec, List<DeviceConfig> devices, Set<Kind> granted) {
        for (Need need :
                VmNeeds.of(spec, devices.stream().filter(device -> !isVolume(device)).toList())
                        .all()) {
            if (!HARMLESS.contains(need.kind()) && !granted.contains(need.kind())) {
                boolean volume =
                        need.kind() == Kind.FOLDER_VOLUME || need.kind() == Kind.DISK_VOLUME;
                return need.what()
                        + (volume ? ", which is missing or leads to files of the host" : "");
            }
        }
        return null;
    }

    /**
     * Whether a device is exactly a volume. A guest writes a volume's content, so a path within it,
     * or another format for its disk, could lead anywhere.
     */
    private boolean isVolume(DeviceConfig device) {
        if (device instanceof ShareConfig share) {
            return VolumePaths.nameAround(share.folder()) instanceof String name
                    && VolumePaths.folder(home, name).equals(share.folder())
                    && share.subpath() == null
                    && everywhere(name, volume -> volume.disk() == null);
        }
        return device instanceof DiskConfig disk
                && !disk.overlay()
                && DiskVolumes.name(disk, home) instanceof String name
                && everywhere(
                        name,
                        volume ->
                                volume.disk() instanceof VolumeInfo.Disk own
                                        && (own.shared()
                                                ? own.location().equals(disk.location())
                                                : disk.format() == ImageFormat.RAW));
    }

    /** Several nodes can have a volume of one name, and the VM may run on any of them. */
    private boolean everywhere(String name, Predicate<VolumeInfo> test) {
        List<VolumeInfo> all = new ArrayList<>(node.volumes().elsewhere());
        all.removeIf(volume -> !volume.name().equals(name));
        VolumeInfo other = all.isEmpty() ? node.volumes().locate(name) : node.volumes().find(name);
        if (other != null) {
            all.add(other);
        }
        return !all.isEmpty()
                && all.stream()
                        .allMatch(volume ->
                                volume.damage() == null && !volume.bound() && test.test(volume));
    }
}
