package io.queztl.api.spec;

import io.queztl.base.CommandException;
import io.queztl.devices.net.TapNetwork;
import io.queztl.devices.net.user.PortForward;
import io.queztl.devices.net.user.UserNetworkOptions;
import io.queztl.images.disk.ImageFormat;
import io.queztl.linux.Tap;
import io.queztl.vmm.config.AgentConfig;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.Limits;
import io.queztl.vmm.config.Membership;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.PciSlot;
import io.queztl.vmm.config.VmConfig;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Builds a {@link VmSpec}, which documents the components. The defaults are those of {@code queztl
 * run} for the stock guest: one vCPU, the default memory size, and no devices. Devices keep the
 * order in which they are added; volumes and the agent follow them.
 */
public final class VmSpecBuilder {
    private static final int MAX_PORT = 65_535;

    private @Nullable String name;
    private Guest guest;
    private int cpus = 1;
    private long memoryBytes = VmConfig.DEFAULT_MEMORY;
    private String cpuModel = VmConfig.DEFAULT_CPU_MODEL;
    private AcceleratorChoice accelerator = AcceleratorChoice.DEFAULT;
    private final List<DeviceConfig> devices = new ArrayList<>();
    private final Map<String, String> mounts = new HashMap<>();
    private final List<PortForward> ports = new ArrayList<>();
    private final List<Volume> volumes = new ArrayList<>();
    private boolean agent;
    private @Nullable Long patience;
    private boolean tty;
    private boolean interactive;
    private boolean restarts;
    private DebugOptions debug = DebugOptions.NONE;
    private Limits limits = Limits.NONE;
    private VmSpec.Maximum maximum = VmSpec.Maximum.NONE;
    private @Nullable NodeLayout nodes;
    private @Nullable Integer timeScale;
    private @Nullable List<PciSlot> slots;

    VmSpecBuilder(Guest guest) {
        this.guest = guest;
    }

    VmSpecBuilder(VmSpec spec) {
        name = spec.name();
        guest = spec.guest();
        cpus = spec.cpus();
        memoryBytes = spec.memoryBytes();
        cpuModel = spec.cpuModel();
        accelerator = spec.accelerator();
        devices.addAll(spec.devices());
        mounts.putAll(spec.mounts());
        patience = spec.patience();
        tty = spec.tty();
        interactive = spec.interactive();
        restarts = spec.restarts();
        debug = spec.inspection();
        limits = spec.limits();
        maximum = spec.maximum();
        nodes = spec.nodes();
        timeScale = spec.timeScale();
        slots = spec.slots();
    }

    /** Sets the VM's name; null for any free name. */
    public VmSpecBuilder name(@Nullable String value) {
        name = value;
        return this;
    }

    /** Sets what the VM boots. */
    public VmSpecBuilder guest(Guest value) {
        guest = value;
        return this;
    }

    /** Sets the number of vCPUs. */
    public VmSpecBuilder cpus(int value) {
        cpus = value;
        return this;
    }

    /** Sets the size of RAM. */
    public VmSpecBuilder memoryBytes(long value) {
        memoryBytes = value;
        return this;
    }

    /** Sets the CPU model, by name. */
    public VmSpecBuilder cpuModel(String value) {
        cpuModel = value;
        return this;
    }

    /** Sets what runs the vCPUs. */
    public VmSpecBuilder accelerator(AcceleratorChoice value) {
        accelerator = value;
        return this;
    }

    /** Sets how many seconds a disk waits for free space on the host. */
    public VmSpecBuilder patience(@Nullable Long value) {
        patience = value;
        return this;
    }

    /** Sets whether the guest's command gets a terminal. */
    public VmSpecBuilder tty(boolean value) {
        tty = value;
        return this;
    }

    /** Sets whether the guest's command gets standard input. */
    public VmSpecBuilder interactive(boolean value) {
        interactive = value;
        return this;
    }

    /** Sets whether a reset reboots the guest instead of ending the VM. */
    public VmSpecBuilder restarts(boolean value) {
        restarts = value;
        return this;
    }

    /** Sets tracing, GDB and counters. */
    public VmSpecBuilder debug(DebugOptions value) {
        debug = value;
        return this;
    }

    /** Sets the limits on the VM's use of the host. */
    public VmSpecBuilder limits(Limits value) {
        limits = value;
        return this;
    }

    /** Sets the CPUs and memory up to which the running VM can grow. */
    public VmSpecBuilder maximum(VmSpec.Maximum value) {
        maximum = value;
        return this;
    }

    /** Sets the guest's NUMA nodes; null for one. */
    public VmSpecBuilder nodes(@Nullable NodeLayout value) {
        nodes = value;
        return this;
    }

    /** Sets how many seconds of the host one second of the guest takes. */
    public VmSpecBuilder timeScale(int value) {
        timeScale = value == 1 ? null : value;
        return this;
    }

    /** Sets where the devices of a saved machine are; null for slot after slot. */
    public VmSpecBuilder slots(@Nullable List<PciSlot> value) {
        slots = value;
        return this;
    }

    /** Adds a device. */
    public VmSpecBuilder device(DeviceConfig device) {
        devices.add(device);
        return this;
    }

    /** Replaces the devices. */
    public VmSpecBuilder devices(List<? extends DeviceConfig> all) {
        devices.clear();
        devices.addAll(all);
        return this;
    }

    /** Replaces the guest paths of the shared folders among the devices, by tag. */
    public VmSpecBuilder mounts(Map<String, String> pathsByTag) {
        mounts.clear();
        mounts.putAll(pathsByTag);
        return this;
    }

    /** Adds a disk that is stored in a file. */
    public VmSpecBuilder disk(Path image, ImageFormat format, boolean readOnly) {
        return device(new DiskConfig(image.toString(), format, readOnly, "", false, false, false));
    }

    /** Adds a user-mode interface that only connects to the outside. */
    public VmSpecBuilder userNetwork() {
        return nic(new NetConfig.UserLink(UserNetworkOptions.DEFAULT));
    }

    /** Adds a user-mode interface in a named network. */
    public VmSpecBuilder network(Membership network) {
        return nic(new NetConfig.UserLink(UserNetworkOptions.DEFAULT, List.of(network)));
    }

    /**
     * Adds an interface that is connected to a TAP interface of the host.
     *
     * @throws CommandException if a name or the number of queues is invalid
     */
    public VmSpecBuilder tap(NetConfig.TapLink tap) {
        int queues = tap.queues();
        if (!tap.name().isEmpty()) {
            checkInterfaceName(tap.name());
        }
        if (tap.bridge() instanceof String bridge) {
            checkInterfaceName(bridge);
        }
        if (queues < 1 || queues > TapNetwork.MAX_QUEUES) {
            throw CommandException.usage(
                    "a TAP interface has 1 to %d queue pairs, not %d."
                            .formatted(TapNetwork.MAX_QUEUES, queues));
        }
        return nic(tap);
    }

    /** Adds a TAP interface without addresses. */
    public VmSpecBuilder tap(String tap, @Nullable String bridge, int queues) {
        return tap(new NetConfig.TapLink(tap, bridge, queues));
    }

    private static void checkInterfaceName(String name) {
        if (!name.matches("[!-~&&[^/:]]{1," + Tap.MAX_NAME + "}")) {
            throw CommandException.usage(
                    "invalid interface name '%s': use 1 to %d ASCII characters, without space, / or :."
                            .formatted(name, Tap.MAX_NAME));
        }
    }

    private VmSpecBuilder nic(NetConfig.Link link) {
        return device(new NetConfig(link, null, 0, null));
    }

    /** Publishes ports through the first user-mode interface, replacing those that it has. */
    public VmSpecBuilder publish(List<PortForward> forwards) {
        ports.addAll(forwards);
        return this;
    }

    /**
     * Forwards a TCP port of 127.0.0.1 to the guest.
     *
     * @param hostPort 0 for any free port
     * @throws CommandException if a number is out of range
     */
    public VmSpecBuilder publish(int hostPort, int guestPort) {
        if (hostPort < 0 || hostPort > MAX_PORT || guestPort < 1 || guestPort > MAX_PORT) {
            throw CommandException.usage(
                    "cannot forward host port %d to guest port %d: ports range from 1 to %d."
                            .formatted(hostPort, guestPort, MAX_PORT));
        }
        InetSocketAddress host =
                new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), hostPort);
        ports.add(new PortForward(false, host, guestPort));
        return this;
    }

    /** Mounts host folders, files or named volumes in the guest. */
    public VmSpecBuilder volumes(List<Volume> more) {
        volumes.addAll(more);
        return this;
    }

    /** Adds the guest agent's device, unless the VM has it already. */
    public VmSpecBuilder agent() {
        agent = true;
        return this;
    }

    /**
     * Returns the spec.
     *
     * @throws CommandException if its components contradict each other
     */
    public VmSpec build() {
        List<DeviceConfig> all = new ArrayList<>(devices);
        Map<String, String> paths = new HashMap<>(mounts);
        // The conditions keep these classes, and their patterns, out of a plain run.
        if (!ports.isEmpty()) {
            PublishedPorts.publish(all, ports);
        }
        if (!volumes.isEmpty()) {
            Volume.checkDistinct(volumes);
            all.addAll(Volume.devices(volumes));
            paths.putAll(Volume.paths(volumes));
        }
        if (agent && all.stream().noneMatch(AgentConfig.class::isInstance)) {
            all.add(new AgentConfig());
        }
        return new VmSpec(
                name,
                guest,
                cpus,
                memoryBytes,
                cpuModel,
                accelerator,
                all,
                paths,
                patience,
                tty,
                interactive,
                restarts,
                debug,
                limits,
                maximum,
                nodes,
                timeScale,
                slots);
    }
}
