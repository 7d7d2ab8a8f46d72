package io.queztl.api.spec;

import static io.queztl.base.CommandException.usage;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.devices.net.MacAddress;
import io.queztl.machine.cpu.CpuLevel;
import io.queztl.vmm.config.BalloonConfig;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.Limits;
import io.queztl.vmm.config.Membership;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.PciSlot;
import io.queztl.vmm.config.ShareConfig;
import io.queztl.vmm.config.VfioConfig;
import io.queztl.vmm.config.VmConfig;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The complete description of a VM, as plain data. {@link #builder} creates one.
 *
 * @param name the VM's name; null for any free name
 * @param guest what it boots
 * @param cpus number of vCPUs
 * @param memoryBytes RAM
 * @param cpuModel name of a CPU model
 * @param accelerator what runs the vCPUs
 * @param devices disks, interfaces and others; those of one kind in the order in which the guest
 *     numbers them
 * @param mounts where Queztl's init mounts shared folders: paths by tag; the default is {@code
 *     /mnt/TAG}
 * @param patience how many seconds a disk waits for free space on the host: 0 to give the guest an
 *     error, {@link Long#MAX_VALUE} for no limit; null for 300 in an unattended run that keeps no
 *     data, else no limit
 * @param tty give the guest's command a terminal even if standard input is not one
 * @param interactive give it standard input even if that is not a terminal
 * @param restarts a reset reboots the guest instead of ending the VM
 * @param inspection tracing, GDB and counters
 * @param limits the limits on its use of the host
 * @param maximum the size up to which the running VM can grow
 * @param nodes null for a guest with one NUMA node
 * @param timeScale how many seconds of the host one second of the guest takes; null for one
 * @param slots where the devices of a saved machine are; null unless they changed while it ran
 */
public record VmSpec(
        @Nullable String name,
        Guest guest,
        int cpus,
        long memoryBytes,
        String cpuModel,
        AcceleratorChoice accelerator,
        List<DeviceConfig> devices,
        Map<String, String> mounts,
        @Nullable Long patience,
        boolean tty,
        boolean interactive,
        boolean restarts,
        DebugOptions inspection,
        Limits limits,
        Maximum maximum,
        @Nullable NodeLayout nodes,
        @Nullable Integer timeScale,
        @Nullable List<PciSlot> slots) {
    /**
     * The CPUs and memory up to which a running guest can grow.
     *
     * @param cpus number of vCPUs; 0 for no more than at the start
     * @param memoryBytes RAM; 0 for no more than at the start
     * @param elastic null if a balloon holds the spare memory, and the spare vCPUs are offline
     * @param hotplug true if they are empty ACPI slots instead; otherwise null, since 0.5.0 refuses
     *     the field
     */
    public record Maximum(
            int cpus, long memoryBytes, @Nullable Elastic elastic, @Nullable Boolean hotplug) {
        /** The guest cannot grow. */
        public static final Maximum NONE = new Maximum(0, 0);

        /** Stores false as null. */
        public Maximum {
            hotplug = Boolean.TRUE.equals(hotplug) ? hotplug : null;
        }

        /** Whether the spare vCPUs and memory are empty ACPI slots. */
        public boolean hasSlots() {
            return hotplug != null;
        }

        /** Without ACPI slots. */
        public Maximum(int cpus, long memoryBytes, @Nullable Elastic elastic) {
            this(cpus, memoryBytes, elastic, null);
        }

        /** Returns a copy whose values, if they are set, are at least this size. */
        public Maximum covering(int leastCpus, long leastBytes) {
            return new Maximum(
                    cpus == 0 ? 0 : Math.max(cpus, leastCpus),
                    memoryBytes == 0 ? 0 : Math.max(memoryBytes, leastBytes),
                    elastic,
                    hotplug);
        }

        /** Not elastic. */
        public Maximum(int cpus, long memoryBytes) {
            this(cpus, memoryBytes, null);
        }

        private boolean needsBalloon(long initialBytes) {
            return memoryBytes > initialBytes || elastic != null || hasSlots();
        }

        /** Whether it is {@link #NONE}; the first call of a record's {@code equals} takes 15 ms. */
        public boolean isNone() {
            return cpus == 0 && memoryBytes == 0 && elastic == null && !hasSlots();
        }
    }

    /**
     * How the guest of an image uses its {@link Maximum}. It plugs the spare memory, which costs
     * nothing until then, and gives free memory back. A cluster counts only the size that it starts
     * with.
     *
     * @param allCpus all vCPUs are online from the start
     * @param onDemand it takes memory as its programs need it; else only when it is resized
     * @param diskBytes the size of its root disk; 0 for the image's
     */
    public record Elastic(boolean allCpus, boolean onDemand, long diskBytes) {}

    /** One without limits. */
    public VmSpec(
            @Nullable String name,
            Guest guest,
            int cpus,
            long memoryBytes,
            String cpuModel,
            AcceleratorChoice accelerator,
            List<DeviceConfig> devices,
            Map<String, String> mounts,
            @Nullable Long patience,
            boolean tty,
            boolean interactive,
            boolean restarts,
            DebugOptions inspection) {
        this(
                name,
                guest,
                cpus,
                memoryBytes,
                cpuModel,
                accelerator,
                devices,
                mounts,
                patience,
                tty,
                interactive,
                restarts,
                inspection,
                Limits.NONE,
                Maximum.NONE,
                null,
                null,
                null);
    }

    /** Returns a builder for a VM that boots {@code guest}. */
    public static VmSpecBuilder builder(Guest guest) {
        return new VmSpecBuilder(guest);
    }

    /** Returns a builder that starts from this spec. */
    public VmSpecBuilder toBuilder() {
        return new VmSpecBuilder(this);
    }

    /** Returns the VM of a plain {@code queztl run IMAGE}, which has a user-mode network. */
    public static VmSpec of(
            Guest.Image image, int cpus, long memoryBytes, boolean tty, boolean interactive) {
        return builder(image)
                .cpus(cpus)
                .memoryBytes(memoryBytes)
                .userNetwork()
                .tty(tty)
                .interactive(interactive)
                .build();
    }

    /** Checks the rules between components; each component checks its own. */
    public VmSpec {
        devices = List.copyOf(DnsSettings.forwarded(guest, HostGateway.open(guest, devices)));
        mounts = Map.copyOf(mounts);
        if (inspection.check() != DebugOptions.Check.NONE && cpus != 1) {
            throw usage("--check needs a VM with one vCPU; leave -c out.");
        }
        checkMounts(guest, devices, mounts);
        checkAddresses(guest instanceof Guest.Saved saved ? saved.origin() : guest, devices);
        checkMaximum(guest, cpus, memoryBytes, devices, maximum);
        checkAssigned(devices, maximum.needsBalloon(memoryBytes), inspection);
        if (timeScale != null && (timeScale < 1 || timeScale > VmConfig.MAX_TIME_SCALE)) {
            throw usage(
                    "--time-scale takes 1 to %d, not %d."
                            .formatted(VmConfig.MAX_TIME_SCALE, timeScale));
        }
        if (nodes != null) {
            nodes.check(guest, cpus, memoryBytes, maximum);
        }
    }

    /** Whether the guest has NUMA nodes or slowed time, which need the software CPU and a boot. */
    public boolean isScaled() {
        return nodes != null || timeScale != null;
    }

    /** Returns on how many members of a cluster the VM runs. */
    public int members() {
        return nodes == null || nodes.transport() == null ? 1 : nodes.count();
    }

    private static void checkMaximum(
            Guest guest, int cpus, long memoryBytes, List<DeviceConfig> devices, Maximum maximum) {
        if (maximum.cpus != 0 && maximum.cpus < cpus
                || maximum.memoryBytes != 0 && maximum.memoryBytes < memoryBytes) {
            throw usage("--max-cpus and --max-memory cannot be less than --cpus and --memory.");
        }
        if (maximum.elastic != null
                && !((guest instanceof Guest.Saved saved ? saved.origin() : guest)
                        instanceof Guest.Image)) {
            throw usage("'maximum.elastic' needs an image as the guest.");
        }
        if (maximum.hasSlots()
                && !(guest instanceof Guest.Saved saved ? saved.origin() : guest).isWholeSystem()) {
            throw usage("'maximum.hotplug' needs a whole system as the guest.");
        }
        if (maximum.cpus > cpus && guest instanceof Guest.Firmware && !maximum.hasSlots()) {
            throw usage(
                    "--max-cpus needs a kernel that Queztl starts; with --firmware, give all CPUs with --cpus.");
        }
        if (maximum.needsBalloon(memoryBytes)
                && devices.stream().anyMatch(BalloonConfig.class::isInstance)) {
            throw usage("--max-memory has a balloon of its own; leave --balloon out.");
        }
    }

    private static void checkAddresses(Guest guest, List<DeviceConfig> devices) {
        boolean sets =
                guest instanceof Guest.Stock
                        || guest instanceof Guest.Image image && !image.init()
                        || guest instanceof Guest.Kernel own
                                && own.initrd() == null
                                && own.exec() != null;
        for (DeviceConfig device : devices) {
            if (!sets
                    && device instanceof NetConfig net
                    && net.link() instanceof NetConfig.TapLink tap
                    && tap.address() != null) {
                throw usage(
                        "Queztl cannot set the address %s in a guest with its own init; set it in the guest."
                                .formatted(tap.address()));
            }
        }
    }

    private static void checkAssigned(
            List<DeviceConfig> devices, boolean grows, DebugOptions inspection) {
        Set<String> addresses = new HashSet<>();
        for (DeviceConfig device : devices) {
            if (device instanceof VfioConfig assigned && !addresses.add(assigned.address())) {
                throw usage("--vfio names %s twice; leave one out.".formatted(assigned.address()));
            }
        }
        if (addresses.isEmpty()) {
            return;
        }
        if (grows || devices.stream().anyMatch(BalloonConfig.class::isInstance)) {
            throw usage(
                    "--vfio locks all of the guest's memory, so a balloon cannot return any; leave %s out."
                            .formatted(grows ? "--max-memory" : "--balloon"));
        }
        if (inspection.check() != DebugOptions.Check.NONE) {
            throw usage("--check cannot repeat the writes of a device of --vfio; leave one out.");
        }
    }

    /** How many vCPUs the machine has; the guest begins with {@link #cpus}. */
    public int mostCpus() {
        return maximum.cpus == 0 ? cpus : Math.max(cpus, maximum.cpus);
    }

    /** How much RAM the machine has; the guest begins with {@link #memoryBytes}. */
    public long mostMemory() {
        return Math.max(memoryBytes, maximum.memoryBytes);
    }

    /** How many vCPUs are online when the guest boots. */
    public int bootCpus() {
        return maximum.elastic != null && maximum.elastic.allCpus ? mostCpus() : cpus;
    }

    /** Whether the machine has a balloon that is not among {@link #devices}. */
    public boolean hasOwnBalloon() {
        return maximum.needsBalloon(memoryBytes);
    }

    private static void checkMounts(
            Guest guest, List<DeviceConfig> devices, Map<String, String> mounts) {
        Set<String> tags = new HashSet<>();
        for (DeviceConfig device : devices) {
            if (device instanceof ShareConfig share && !tags.add(share.tag())) {
                throw usage(
                        "two shared folders have the tag '%s'; choose another for one of them."
                                .formatted(share.tag()));
            }
        }
        if (!mounts.isEmpty() && !guest.ours()) {
            throw usage(
                    "'mounts' need a guest with Queztl's init; mount shared folders in the guest.");
        }
        mounts.forEach((tag, path) -> {
            if (!tags.contains(tag) && !hasDiskVolume(devices, tag)) {
                throw usage(
                        "'mounts' names '%s', but no shared folder has that tag.".formatted(tag));
            }
            if (!path.startsWith("/") || path.matches("[/.]*")) {
                throw usage(
                        "'mounts.%s' must be a path below the guest's root, not '%s'."
                                .formatted(tag, path));
            }
        });
    }

    private static boolean hasDiskVolume(List<DeviceConfig> devices, String serial) {
        return devices.stream()
                .anyMatch(device ->
                        device instanceof DiskConfig disk
                                && disk.serial().equals(serial)
                                && DiskVolumes.isVolume(disk));
    }

    /** Returns a copy with another name, guest and devices. */
    public VmSpec with(
            @Nullable String otherName, Guest otherGuest, List<DeviceConfig> otherDevices) {
        return toBuilder().name(otherName).guest(otherGuest).devices(otherDevices).build();
    }

    /** Returns a copy with another name; null for any free name. */
    public VmSpec named(@Nullable String otherName) {
        return toBuilder().name(otherName).build();
    }

    /** Returns a copy with more shared folders; {@code paths} replaces {@link #mounts}. */
    public VmSpec sharing(List<ShareConfig> shares, Map<String, String> paths) {
        List<DeviceConfig> all = new ArrayList<>(devices);
        all.addAll(shares);
        return toBuilder().devices(all).mounts(paths).build();
    }

    /** Returns a copy with another guest. */
    public VmSpec booting(Guest other) {
        return toBuilder().guest(other).build();
    }

    /**
     * Returns a copy of a saved VM's spec for another accelerator. The vCPUs keep the features that
     * the guest has seen, so that accelerator need not know the CPU model. A level stays, so that a
     * reboot keeps the guest portable.
     */
    public VmSpec restoredUnder(AcceleratorChoice other) {
        String model = CpuLevel.named(cpuModel) == null ? VmConfig.DEFAULT_CPU_MODEL : cpuModel;
        return toBuilder().cpuModel(model).accelerator(other).build();
    }

    /** Returns a copy with other debug options. */
    public VmSpec with(DebugOptions other) {
        return toBuilder().debug(other).build();
    }

    /** Returns a copy with other limits. */
    public VmSpec with(Limits other) {
        return toBuilder().limits(other).build();
    }

    /** Returns a copy that starts with other CPUs and memory. */
    public VmSpec with(int otherCpus, long otherMemory) {
        return toBuilder().cpus(otherCpus).memoryBytes(otherMemory).build();
    }

    /**
     * Returns a copy with the size that a user has asked for. An elastic guest then keeps to it.
     *
     * @param otherCpus null for no change, as for {@code otherMemory}
     */
    public VmSpec resized(@Nullable Integer otherCpus, @Nullable Long otherMemory) {
        VmSpecBuilder copy =
                toBuilder()
                        .cpus(otherCpus == null ? cpus : otherCpus)
                        .memoryBytes(otherMemory == null ? memoryBytes : otherMemory);
        if (maximum.elastic instanceof Elastic elastic) {
            copy.maximum(
                    new Maximum(
                            Math.max(mostCpus(), otherCpus == null ? 0 : otherCpus),
                            Math.max(mostMemory(), otherMemory == null ? 0 : otherMemory),
                            new Elastic(
                                    elastic.allCpus && otherCpus == null,
                                    elastic.onDemand && otherMemory == null,
                                    elastic.diskBytes)));
        }
        return copy.build();
    }

    /** The named networks that the VM joins. */
    public List<Membership> networks() {
        List<Membership> all = new ArrayList<>();
        for (DeviceConfig device : devices) {
            all.addAll(networks(device));
        }
        return all;
    }

    private static List<Membership> networks(DeviceConfig device) {
        return device instanceof NetConfig net && net.link() instanceof NetConfig.UserLink user
                ? user.networks()
                : List.of();
    }

    /**
     * Returns a copy that also joins a network, through its first user-mode interface or a new one.
     *
     * @throws CommandException if the VM is in that network already
     */
    public VmSpec withNetwork(Membership added) {
        if (networks().stream().anyMatch(each -> each.network().equals(added.network()))) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "the VM is already connected to network '%s'.".formatted(added.network()));
        }
        List<DeviceConfig> all = new ArrayList<>(devices);
        for (int i = 0; i < all.size(); i++) {
            if (all.get(i) instanceof NetConfig net
                    && net.link() instanceof NetConfig.UserLink user) {
                List<Membership> joined = new ArrayList<>(user.networks());
                joined.add(added);
                all.set(i, net.in(joined));
                return toBuilder().devices(all).build();
            }
        }
        return toBuilder().network(added).build();
    }

    /**
     * Like {@link #withNetwork}, through an interface that leads to no other network.
     *
     * @param mac its address; null for the usual one
     */
    public VmSpec withInterface(Membership added, @Nullable MacAddress mac) {
        VmSpec _ = withNetwork(added);
        List<DeviceConfig> all = new ArrayList<>(devices);
        int at = 0;
        while (at < all.size()
                && !(all.get(at) instanceof NetConfig net
                        && net.link() instanceof NetConfig.UserLink user
                        && user.networks().isEmpty())) {
            at++;
        }
        if (at == all.size()) {
            all.add(NetConfig.named(added.network()));
        }
        NetConfig card = ((NetConfig) all.get(at)).in(List.of(added));
        all.set(at, mac == null ? card : card.of(mac));
        return toBuilder().devices(all).build();
    }

    /**
     * Returns a copy that does not join a network.
     *
     * @throws CommandException if the VM is not in that network
     */
    public VmSpec withoutNetwork(String network) {
        List<DeviceConfig> all = new ArrayList<>(devices);
        boolean found = false;
        for (int i = 0; i < all.size(); i++) {
            List<Membership> joined = new ArrayList<>(networks(all.get(i)));
            if (all.get(i) instanceof NetConfig net
                    && joined.removeIf(each -> each.network().equals(network))) {
                all.set(i, net.in(joined));
                found = true;
            }
        }
        if (!found) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "the VM is not connected to network '%s'.".formatted(network));
        }
        return toBuilder().devices(all).build();
    }

    /**
     * Returns a copy with a further device.
     *
     * @param mount where the guest mounts it, if it is a volume
     */
    public VmSpec withDevice(DeviceConfig device, @Nullable String mount) {
        Map<String, String> paths = new HashMap<>(mounts);
        if (mount != null) {
            paths.put(mountKey(device), mount);
        }
        return toBuilder().device(device).mounts(paths).build();
    }

    /** Returns a copy without one of {@link #devices}. */
    public VmSpec withoutDevice(int index) {
        List<DeviceConfig> all = new ArrayList<>(devices);
        Map<String, String> paths = new HashMap<>(mounts);
        paths.remove(mountKey(all.remove(index)));
        return toBuilder().devices(all).mounts(paths).build();
    }

    /** Returns a device's key in {@link #mounts}; empty if it cannot have one. */
    public static String mountKey(DeviceConfig device) {
        return switch (device) {
            case ShareConfig share -> share.tag();
            case DiskConfig disk when DiskVolumes.isVolume(disk) -> disk.serial();
            default -> "";
        };
    }

    /** The devices of one kind, in order. */
    public <T extends DeviceConfig> List<T> devices(Class<T> kind) {
        return devices.stream().filter(kind::isInstance).map(kind::cast).toList();
    }
}
