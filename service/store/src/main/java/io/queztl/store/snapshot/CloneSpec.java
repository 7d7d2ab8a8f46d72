package io.queztl.store.snapshot;

import io.queztl.api.spec.CloudInit;
import io.queztl.api.spec.FirstBoot;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.NodeLayout;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.devices.net.user.PortForward;
import io.queztl.store.vm.PendingFiles;
import io.queztl.vmm.config.AgentConfig;
import io.queztl.vmm.config.BalloonConfig;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.ShareConfig;
import io.queztl.vmm.snapshot.SavedMachine;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Converts between the two specs of a persistent VM that comes from a snapshot.
 *
 * <p>The <em>saved</em> spec, in the snapshot, lists every device that the machine had, including
 * those that the runner adds: the root disk of an image or of Debian (the first disk), and a
 * cloud-init seed or pending files (the last disk). The VM's <em>definition</em> says how to boot
 * it, like that of any other VM.
 */
public final class CloneSpec {
    private static final CloudInit NO_CLOUD_INIT =
            new CloudInit(new FirstBoot(List.of(), null), null, List.of(), null);

    private CloneSpec() {}

    /** Returns the definition of a VM that is restored from a snapshot. */
    public static VmSpec restored(VmSpec saved, @Nullable String name) {
        return definition(saved, name, null, saved.devices());
    }

    /** Returns the definition of a fork, which has its own ports, addresses and host name. */
    public static VmSpec forked(VmSpec saved, String name) {
        return definition(saved, name, CloneIdentity.hostName(name), CloneIdentity.devices(saved));
    }

    private static VmSpec definition(
            VmSpec saved,
            @Nullable String name,
            @Nullable String hostName,
            List<DeviceConfig> savedDevices) {
        Guest guest = clonedGuest(saved.guest(), hostName);
        if (hasRootDisk(guest) && !hasSavedRoot(saved)) {
            throw new CommandException(
                    ErrorCode.BAD_IMAGE, "the snapshot cannot be used: it has no root disk.");
        }
        List<DeviceConfig> devices = new ArrayList<>();
        int index = hasRootDisk(guest) ? -1 : 0;
        for (DeviceConfig device : savedDevices) {
            if (!(device instanceof DiskConfig disk)) {
                devices.add(device);
                continue;
            }
            if (index >= 0 && !isAddedAtBoot(disk)) {
                devices.add(
                        SavedMachine.has(disk) ? disk.overlaid(RestoredState.disk(index)) : disk);
            }
            index++;
        }
        return saved.toBuilder().name(name).guest(guest).devices(devices).slots(null).build();
    }

    /**
     * Returns the devices of a saved VM without the copies of the disks that its runner had added.
     */
    public static List<DeviceConfig> requestedDevices(VmSpec saved) {
        List<DeviceConfig> devices = new ArrayList<>(saved.devices());
        if (hasRootDisk(saved.guest()) && hasSavedRoot(saved)) {
            devices.remove(saved.devices(DiskConfig.class).getFirst());
        }
        devices.removeIf(device ->
                device instanceof DiskConfig disk && SavedMachine.has(disk) && isAddedAtBoot(disk));
        return devices;
    }

    private static boolean hasSavedRoot(VmSpec saved) {
        List<DiskConfig> disks = saved.devices(DiskConfig.class);
        return !disks.isEmpty() && SavedMachine.has(disks.getFirst());
    }

    private static boolean isAddedAtBoot(DiskConfig disk) {
        return disk.readOnly()
                && (disk.serial().equals(PendingFiles.SERIAL)
                        || disk.serial().equals(Guest.Distro.SEED_SERIAL));
    }

    /** Returns whether the runner adds a root disk before the disks of the definition. */
    public static boolean hasRootDisk(Guest guest) {
        return guest instanceof Guest.Image
                || guest instanceof Guest.Debian
                || guest instanceof Guest.Distro;
    }

    /** The snapshot has the seed disk and the unpacked files, so the runner must not add them. */
    private static Guest clonedGuest(Guest guest, @Nullable String hostName) {
        return switch (guest) {
            case Guest.Image image ->
                    onOwnRoot(image.with(image.surroundings().unpacking(List.of())), hostName);
            case Guest.Disk disk -> new Guest.Disk(NO_CLOUD_INIT, disk.linux());
            case Guest.Firmware firmware ->
                    new Guest.Firmware(
                            firmware.firmware(),
                            firmware.variables(),
                            firmware.debug(),
                            NO_CLOUD_INIT);
            case Guest.Saved saved -> clonedGuest(saved.origin(), hostName);
            case Guest.Debian _, Guest.Distro _, Guest.Stock _, Guest.Kernel _ ->
                    onOwnRoot(guest, hostName);
        };
    }

    /**
     * Returns a guest that boots the VM's own root disk instead of a {@code --persist} disk.
     *
     * @param hostName null to leave it unchanged
     */
    static Guest onOwnRoot(Guest guest, @Nullable String hostName) {
        if (guest instanceof Guest.Image image) {
            return new Guest.Image(
                    image.image(),
                    image.pull(),
                    null,
                    image.init(),
                    image.command(),
                    image.changes(),
                    image.surroundings(),
                    hostName == null ? image.hostName() : hostName,
                    image.publishAll(),
                    image.linux());
        }
        if (guest instanceof Guest.Debian debian) {
            FirstBoot first = debian.firstBoot();
            return new Guest.Debian(
                    hostName == null ? first : new FirstBoot(first.keys(), hostName),
                    null,
                    debian.linux());
        }
        if (guest instanceof Guest.Distro distro) {
            CloudInit own = distro.cloudInit();
            FirstBoot first =
                    hostName == null
                            ? own.firstBoot()
                            : new FirstBoot(own.firstBoot().keys(), hostName);
            return new Guest.Distro(
                    distro.name(),
                    distro.pull(),
                    null,
                    new CloudInit(first, own.user(), own.commands(), own.userData()),
                    distro.linux());
        }
        return guest;
    }

    /** Says why a VM cannot resume from a snapshot, without a final period; null if it can. */
    public static @Nullable String mismatch(VmSpec definition, VmSpec saved) {
        if (!isSameGuest(definition.guest(), saved.guest())) {
            return "it has another guest or command";
        }
        if (!Objects.equals(
                NodeLayout.restoredOn(definition.nodes(), 1),
                NodeLayout.restoredOn(saved.nodes(), 1))) {
            return "it has another number of NUMA nodes";
        }
        if (!hasSameDisks(definition, saved)) {
            return "it has other disks";
        }
        return shape(definition).equals(shape(saved))
                ? null
                : "it has other network interfaces, shared folders or devices";
    }

    private static boolean isSameGuest(Guest one, Guest other) {
        if (one instanceof Guest.Image image && other instanceof Guest.Image saved) {
            return image.image().equals(saved.image())
                    && image.init() == saved.init()
                    && image.command().equals(saved.command());
        }
        if (one instanceof Guest.Stock stock && other instanceof Guest.Stock saved) {
            return Objects.equals(stock.exec(), saved.exec());
        }
        if (one instanceof Guest.Distro distro && other instanceof Guest.Distro saved) {
            return distro.name().equals(saved.name());
        }
        return one.getClass() == other.getClass() && !(one instanceof Guest.Saved);
    }

    private static boolean hasSameDisks(VmSpec definition, VmSpec saved) {
        Iterator<DiskConfig> disks = saved.devices(DiskConfig.class).iterator();
        if (hasRootDisk(definition.guest())) {
            if (!hasSavedRoot(saved)) {
                return false;
            }
            disks.next();
        }
        for (DiskConfig disk : definition.devices(DiskConfig.class)) {
            DiskConfig other = disks.hasNext() ? disks.next() : null;
            if (other == null
                    || other.readOnly() != disk.readOnly()
                    || !other.serial().equals(disk.serial())
                    || (SavedMachine.has(other)
                            ? !SavedMachine.has(disk)
                            : !other.location().equals(disk.location()))) {
                return false;
            }
        }
        while (disks.hasNext()) {
            DiskConfig added = disks.next();
            if (!added.readOnly() || !SavedMachine.has(added)) {
                return false;
            }
        }
        return true;
    }

    /** Lists what must be equal of the devices other than disks, in order. */
    private static List<Object> shape(VmSpec spec) {
        List<Object> shape = new ArrayList<>();
        for (DeviceConfig device : spec.devices()) {
            switch (device) {
                case DiskConfig _, AgentConfig _ -> {}
                case NetConfig net -> shape.add(net.link().getClass());
                case BalloonConfig _ -> shape.add(BalloonConfig.class);
                case ShareConfig share ->
                        shape.add(List.of(share.tag(), share.target(), share.writable()));
                default -> shape.add(device);
            }
        }
        return shape;
    }

    /**
     * Returns the spec of the run that resumes from the snapshot: the saved machine, with the name,
     * ports, networks, shared folders, limits and accelerator of the definition.
     *
     * @param folder of the snapshot
     * @param newIdentity the name to give the guest, together with the MAC addresses of the
     *     definition; null to leave both as they were saved
     * @param previousPorts the ports that the VM had in its last run
     */
    static VmSpec resumed(
            VmSpec definition,
            SnapshotManifest manifest,
            Path folder,
            @Nullable String newIdentity,
            List<PortForward> previousPorts) {
        VmSpec saved = manifest.spec();
        Iterator<NetConfig> interfaces = definition.devices(NetConfig.class).iterator();
        Iterator<ShareConfig> shares = definition.devices(ShareConfig.class).iterator();
        boolean publishAll = definition.guest() instanceof Guest.Image image && image.publishAll();
        List<PortForward> previous = new ArrayList<>(previousPorts);
        List<DeviceConfig> devices = new ArrayList<>();
        for (DeviceConfig device : saved.devices()) {
            if (device instanceof NetConfig net && interfaces.hasNext()) {
                NetConfig own = RestoredPorts.keep(interfaces.next(), previous, publishAll);
                boolean ownMac = newIdentity != null && own.mac() != null;
                devices.add(
                        new NetConfig(
                                own.link(),
                                ownMac ? own.mac() : net.mac(),
                                net.mtu(),
                                own.capture()));
            } else if (device instanceof ShareConfig share && shares.hasNext()) {
                devices.add(share.at(shares.next().folder()));
            } else {
                devices.add(device);
            }
        }
        String script =
                newIdentity == null ? null : CloneIdentity.script(newIdentity, saved, devices);
        Guest guest = new Guest.Saved(folder, definition.guest(), manifest.piped(), script);
        VmSpec spec =
                saved.toBuilder()
                        .name(definition.name())
                        .guest(guest)
                        .devices(devices)
                        .limits(definition.limits())
                        .nodes(definition.nodes())
                        .build();
        return definition.accelerator() == saved.accelerator()
                ? spec
                : spec.restoredUnder(definition.accelerator());
    }
}
