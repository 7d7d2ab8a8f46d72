package io.queztl.vmm.config;

import io.queztl.machine.cpu.Topology;
import io.queztl.vmm.boot.BootRequest;
import io.queztl.vmm.layout.Layout;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * What a VM is made of. Immutable; made with {@link #of} and the {@code with} methods, each of
 * which checks what it is given.
 *
 * @param cpus number of vCPUs, 1 to {@link #MAX_CPUS}
 * @param memoryBytes RAM, a multiple of 4096
 * @param cpuModel name of a CPU model of the accelerator
 * @param kernel bzImage, ELF or multiboot file; null with firmware, which finds one on a disk
 * @param firmware what boots the VM in place of a kernel, or null
 * @param initrd initial RAM disk
 * @param commandLine kernel command line
 * @param unpackInitrd decompress the initrd in the VMM
 * @param debugExit put isa-debug-exit at port 0xf4
 * @param debugConsole put the debug console at port 0xe9
 * @param devices disks and the like; those of a kind in the order of the guest's names for them
 * @param nodes number of NUMA nodes, each with the same share of vCPUs and RAM
 * @param timeScale how many seconds of the host one second of the guest takes
 * @param spareBytes the part of the RAM that the guest does not boot with, and may plug later
 * @param pluggedCpus how many vCPUs the guest boots with, if the host plugs the others and the
 *     spare RAM; else 0
 */
public record VmConfig(
        int cpus,
        long memoryBytes,
        String cpuModel,
        @Nullable Path kernel,
        @Nullable FirmwareConfig firmware,
        @Nullable Path initrd,
        String commandLine,
        boolean unpackInitrd,
        boolean debugExit,
        boolean debugConsole,
        List<DeviceConfig> devices,
        int nodes,
        int timeScale,
        long spareBytes,
        int pluggedCpus) {
    /** The most vCPUs a VM can have. */
    public static final int MAX_CPUS = Topology.MAX_APIC_ID;

    /** The least RAM that a guest can begin with, in bytes. */
    public static final long LEAST_MEMORY = Layout.MINIMUM_RAM;

    /** RAM if nothing is said, in bytes. */
    public static final long DEFAULT_MEMORY = 512L << 20;

    /** The CPU model with all that the accelerator has. */
    public static final String DEFAULT_CPU_MODEL = "max";

    /** The most that the guest's time can be slowed. */
    public static final int MAX_TIME_SCALE = 1000;

    private static final int PAGE = 4096;
    private static final long LEAST_NODE_MEMORY = 64L << 20;

    /** Checks everything that can be known without the host and the accelerator. */
    public VmConfig {
        devices = List.copyOf(devices);
        checkSize(cpus, memoryBytes);
        if (nodes != 1) {
            checkNodes(nodes, cpus, memoryBytes);
        }
        if ((kernel == null) == (firmware == null)) {
            throw invalid("a VM boots either a kernel or firmware; name one of them.");
        }
        if (firmware != null && (initrd != null || !commandLine.isEmpty())) {
            throw invalid(
                    "firmware loads the kernel, initrd and command line from the disk; omit them.");
        }
        if (commandLine.indexOf('\0') >= 0) {
            throw invalid("the kernel command line has a NUL character; remove it.");
        }
    }

    /**
     * Checks that a machine can have these vCPUs and this RAM.
     *
     * @throws VmException if it cannot
     */
    public static void checkSize(long cpus, long memoryBytes) {
        if (cpus < 1 || cpus > MAX_CPUS) {
            throw invalid(
                    "a VM must have 1 to %d vCPUs, not %d; set the number with --cpus."
                            .formatted(MAX_CPUS, cpus));
        }
        if (memoryBytes < Layout.MINIMUM_RAM) {
            throw invalid(
                    "%s of memory is too little for a guest; give it at least %s with --memory."
                            .formatted(
                                    MemorySize.format(memoryBytes),
                                    MemorySize.format(Layout.MINIMUM_RAM)));
        }
        if (memoryBytes % PAGE != 0 && memoryBytes != Long.MAX_VALUE) {
            throw invalid(
                    "%s of memory is not a multiple of 4K; choose one with --memory."
                            .formatted(MemorySize.format(memoryBytes)));
        }
    }

    /**
     * Checks that vCPUs and RAM can be divided among NUMA nodes.
     *
     * @throws VmException if they cannot
     */
    public static void checkNodes(int nodes, int cpus, long memoryBytes) {
        if (nodes < 1 || nodes > Topology.MAX_NODES) {
            throw invalid("a VM has 1 to %d nodes, not %d.".formatted(Topology.MAX_NODES, nodes));
        }
        if (cpus < 1 || cpus % nodes != 0) {
            throw invalid(
                    "%d vCPUs cannot be divided equally among %d nodes; give --cpus a multiple of %d."
                            .formatted(cpus, nodes, nodes));
        }
        int highest = new Topology(cpus, nodes).apicId(cpus - 1);
        if (highest > Topology.MAX_APIC_ID) {
            throw invalid(
                    "%d vCPUs on %d nodes need APIC ids up to %d, and the limit is %d; use fewer, or a power of two for each node."
                            .formatted(cpus, nodes, highest, Topology.MAX_APIC_ID));
        }
        if (memoryBytes / nodes < LEAST_NODE_MEMORY) {
            throw invalid(
                    "%s of memory is too little for %d nodes; give the guest at least %s with --memory."
                            .formatted(
                                    MemorySize.format(memoryBytes),
                                    nodes,
                                    MemorySize.format(nodes * LEAST_NODE_MEMORY)));
        }
    }

    /** One vCPU, 512 MiB and this kernel. */
    public static VmConfig of(Path kernel) {
        return new Fields(kernel, null).config();
    }

    /** One vCPU, 512 MiB and this firmware. */
    public static VmConfig of(FirmwareConfig firmware) {
        return new Fields(null, firmware).config();
    }

    /** Returns a copy with another number of vCPUs. */
    public VmConfig withCpus(int count) {
        return change(b -> b.cpus = count);
    }

    /** Returns a copy with another memory size, in bytes. */
    public VmConfig withMemory(long bytes) {
        return change(b -> b.memoryBytes = bytes);
    }

    /** Returns a copy whose guest boots without this much of its memory. */
    public VmConfig withSpareMemory(long bytes) {
        return change(b -> b.spareBytes = bytes);
    }

    /** Returns a copy with another {@link #pluggedCpus}. */
    public VmConfig withPluggedCpus(int count) {
        return change(b -> b.pluggedCpus = count);
    }

    /** Whether the host plugs vCPUs and memory while the guest runs. */
    public boolean hasHotplug() {
        return pluggedCpus != 0;
    }

    /** The memory that the guest boots with. */
    public long bootMemory() {
        return memoryBytes - spareBytes;
    }

    /** Returns a copy with that many NUMA nodes; set the vCPUs and the memory first. */
    public VmConfig withNodes(int count) {
        return change(b -> b.nodes = count);
    }

    /** Returns a copy whose time is that many times slower than the host's. */
    public VmConfig withTimeScale(int factor) {
        return change(b -> b.timeScale = factor);
    }

    /** Returns a copy with another CPU model. */
    public VmConfig withCpuModel(String name) {
        return change(b -> b.cpuModel = name);
    }

    /** Returns a copy with another kernel. */
    public VmConfig withKernel(Path file) {
        return change(b -> b.kernel = file);
    }

    /** Returns a copy with another initrd. */
    public VmConfig withInitrd(@Nullable Path file) {
        return change(b -> b.initrd = file);
    }

    /** Returns a copy with another command line. */
    public VmConfig withCommandLine(String text) {
        return change(b -> b.commandLine = text);
    }

    /** Returns a copy that sets whether the VMM unpacks the initrd. */
    public VmConfig withUnpackInitrd(boolean on) {
        return change(b -> b.unpackInitrd = on);
    }

    /** Returns a copy with or without isa-debug-exit at port 0xf4. */
    public VmConfig withDebugExit(boolean on) {
        return change(b -> b.debugExit = on);
    }

    /** Returns a copy with or without the debug console at port 0xe9. */
    public VmConfig withDebugConsole(boolean on) {
        return change(b -> b.debugConsole = on);
    }

    /** Returns a copy with these devices. */
    public VmConfig withDevices(List<DeviceConfig> list) {
        return change(b -> b.devices = list);
    }

    /** The devices of one kind, in order. */
    public <T extends DeviceConfig> List<T> devices(Class<T> kind) {
        return devices.stream().filter(kind::isInstance).map(kind::cast).toList();
    }

    /**
     * What the boot loader is asked to do.
     *
     * @throws IllegalStateException if firmware boots the VM
     */
    public BootRequest bootRequest() {
        Path file = kernel;
        if (file == null) {
            throw new IllegalStateException("firmware boots this VM");
        }
        return new BootRequest(
                file, initrd, List.of(), commandLine, BootRequest.Protocol.AUTO, unpackInitrd, 0);
    }

    private static VmException invalid(String message) {
        return new VmException(VmException.Code.CONFIGURATION, message);
    }

    private VmConfig change(Consumer<Fields> change) {
        Fields fields = new Fields(kernel, firmware);
        fields.cpus = cpus;
        fields.memoryBytes = memoryBytes;
        fields.cpuModel = cpuModel;
        fields.initrd = initrd;
        fields.commandLine = commandLine;
        fields.unpackInitrd = unpackInitrd;
        fields.debugExit = debugExit;
        fields.debugConsole = debugConsole;
        fields.devices = devices;
        fields.nodes = nodes;
        fields.timeScale = timeScale;
        fields.spareBytes = spareBytes;
        fields.pluggedCpus = pluggedCpus;
        change.accept(fields);
        return fields.config();
    }

    /** The components while one of them changes. */
    private static final class Fields {
        private int cpus = 1;
        private long memoryBytes = DEFAULT_MEMORY;
        private String cpuModel = DEFAULT_CPU_MODEL;
        private @Nullable Path kernel;
        private final @Nullable FirmwareConfig firmware;
        private @Nullable Path initrd;
        private String commandLine = "";
        private boolean unpackInitrd;
        private boolean debugExit;
        private boolean debugConsole;
        private List<DeviceConfig> devices = List.of();
        private int nodes = 1;
        private int timeScale = 1;
        private long spareBytes;
        private int pluggedCpus;

        Fields(@Nullable Path kernel, @Nullable FirmwareConfig firmware) {
            this.kernel = kernel;
            this.firmware = firmware;
        }

        VmConfig config() {
            return new VmConfig(
                    cpus,
                    memoryBytes,
                    cpuModel,
                    kernel,
                    firmware,
                    initrd,
                    commandLine,
                    unpackInitrd,
                    debugExit,
                    debugConsole,
                    devices,
                    nodes,
                    timeScale,
                    spareBytes,
                    pluggedCpus);
        }
    }

    /** Returns a copy with a further device, which has this index among those of its kind. */
    public VmConfig withDevice(DeviceConfig device, int index) {
        List<DeviceConfig> all = new ArrayList<>(devices);
        all.add(position(device.getClass(), index), device);
        return withDevices(all);
    }

    /** Returns a copy without the device that has this index among those of a kind. */
    public VmConfig withoutDevice(Class<? extends DeviceConfig> kind, int index) {
        List<DeviceConfig> all = new ArrayList<>(devices);
        all.remove(position(kind, index));
        return withDevices(all);
    }

    private int position(Class<? extends DeviceConfig> kind, int index) {
        return IntStream.range(0, devices.size())
                .filter(i -> kind.isInstance(devices.get(i)))
                .skip(index)
                .findFirst()
                .orElse(devices.size());
    }
}
