package io.queztl.vmm.builder;

import io.queztl.devices.StandardDevices;
import io.queztl.devices.legacy.ResetControl;
import io.queztl.devices.pci.PciHostBridge;
import io.queztl.devices.power.AcpiPm;
import io.queztl.linux.LinuxException;
import io.queztl.machine.compute.ComputeService;
import io.queztl.machine.cpu.Accelerator;
import io.queztl.machine.cpu.AcceleratorException;
import io.queztl.machine.cpu.CpuModel;
import io.queztl.machine.cpu.Vcpu;
import io.queztl.machine.memory.Backing;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.vmm.acpi.AcpiMachine;
import io.queztl.vmm.acpi.AcpiTables;
import io.queztl.vmm.acpi.PciWindows;
import io.queztl.vmm.acpi.Smbios;
import io.queztl.vmm.boot.BootEntry;
import io.queztl.vmm.boot.BootLoader;
import io.queztl.vmm.boot.LoadedLinux;
import io.queztl.vmm.config.FirmwareConfig;
import io.queztl.vmm.config.GpuConfig;
import io.queztl.vmm.config.MachineIdentity;
import io.queztl.vmm.config.MemorySize;
import io.queztl.vmm.config.PanicConfig;
import io.queztl.vmm.config.PciSlot;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.config.VmException;
import io.queztl.vmm.config.WatchdogConfig;
import io.queztl.vmm.layout.Layout;
import io.queztl.vmm.snapshot.SavedMachine;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Puts a machine together: a {@link Board}, what boots it, and its devices. If a step fails, what
 * the earlier ones opened is closed again.
 */
public final class MachineBuilder {
    private final VmConfig config;
    private final Accelerator accelerator;
    private OutputStream console = OutputStream.nullOutputStream();
    private OutputStream second = OutputStream.nullOutputStream();
    private OutputStream firmwareDebug = OutputStream.nullOutputStream();
    private NetworkFinder finder = NetworkFinder.NONE;
    private @Nullable Consumer<String> trace;
    private @Nullable SavedMachine saved;
    private @Nullable Function<GpuConfig, ComputeService> gpus;
    private @Nullable IncomingMachine incoming;
    private @Nullable List<PciSlot> givenSlots;
    private MachineIdentity identity = MachineIdentity.NONE;
    private boolean bare;

    /** Builds what {@code config} says, its CPUs made by {@code accelerator}. */
    public MachineBuilder(VmConfig config, Accelerator accelerator) {
        this.config = config;
        this.accelerator = accelerator;
    }

    /**
     * Starts building a machine that is restored from a saved one.
     *
     * @param config of the saved machine
     * @param accelerator that of the saved machine, or another that supports its CPU model
     * @param overlays a folder for the machine's disk writes; it may be deleted once the machine is
     *     built
     * @throws IOException if a disk cannot be used, with a message for the user if it is damaged
     */
    public static MachineBuilder restore(
            SavedMachine machine, VmConfig config, Accelerator accelerator, Path overlays)
            throws IOException {
        VmConfig own = config.withDevices(machine.devices(config.devices(), overlays));
        return new MachineBuilder(own, accelerator).from(machine);
    }

    /** Where the first serial port and the debug console print; closed by its owner. */
    public MachineBuilder console(OutputStream out) {
        console = out;
        return this;
    }

    /** Where the second serial port prints; closed by its owner. */
    public MachineBuilder second(OutputStream out) {
        second = out;
        return this;
    }

    /** Where firmware's debug port prints; closed by its owner. */
    public MachineBuilder firmwareDebug(OutputStream out) {
        firmwareDebug = out;
        return this;
    }

    /** Who knows the named networks that the VM is to be in. */
    public MachineBuilder networks(NetworkFinder networks) {
        finder = networks;
        return this;
    }

    /** Who makes the service of the VM's GPU; it is closed with the machine. */
    public MachineBuilder gpus(Function<GpuConfig, ComputeService> factory) {
        gpus = factory;
        return this;
    }

    /** Prints a line after each instruction of each vCPU. */
    public MachineBuilder trace(Consumer<String> printer) {
        trace = printer;
        return this;
    }

    /**
     * Restores the machine from a saved one instead of booting it. The configuration must be that
     * of the saved machine. The state is read when the machine starts or is saved again.
     */
    public MachineBuilder from(SavedMachine machine) {
        saved = machine;
        return this;
    }

    /**
     * Hides the PCI devices from the guest until {@link VirtualMachine#revealDevices}. A machine
     * that is saved before that has no state for them, and can be restored into a bare machine with
     * any other devices.
     */
    public MachineBuilder bare() {
        bare = true;
        return this;
    }

    /** Places the devices as {@link HotDevices#slots} has returned them. */
    public MachineBuilder slots(@Nullable List<PciSlot> slots) {
        givenSlots = slots;
        return this;
    }

    /** Gives the machine the addresses, slots and UUID of its earlier boots. */
    public MachineBuilder identity(MachineIdentity own) {
        identity = own;
        return this;
    }

    /** Builds an empty machine for a migration to fill, instead of booting it. */
    public MachineBuilder incoming(IncomingMachine machine) {
        incoming = machine;
        return this;
    }

    /**
     * Checks what only accelerator and host can tell.
     *
     * @throws VmException if one of them cannot give what {@code config} asks for
     */
    public static void check(VmConfig config, Accelerator accelerator) {
        CpuModel model;
        try {
            model = accelerator.cpuModel(config.cpuModel());
        } catch (IllegalArgumentException e) {
            throw new VmException(VmException.Code.CONFIGURATION, e.getMessage() + ".", e);
        }
        OptionalDevices.check(config);
        AssignedDevices.check(config);
        HostMemory.require(config.bootMemory(), accelerator.residentLimit(config.bootMemory()));
        int bits = model.identity().physicalBits();
        long most = Layout.pciMmio64(bits) - Layout.HIGH_RAM_START;
        if (config.memoryBytes() > most) {
            throw new VmException(
                    VmException.Code.CONFIGURATION,
                    "a guest whose CPU has %d address bits can have at most %s of memory; give it less."
                            .formatted(bits, MemorySize.format(most)));
        }
    }

    /** What the user should know before a VM runs that passed the check; empty if nothing. */
    public static String warning(VmConfig config) {
        return HostMemory.available().trouble(config.bootMemory());
    }

    /**
     * Builds the machine, its vCPUs not started yet.
     *
     * @throws VmException if accelerator or host cannot give what is asked for
     * @throws io.queztl.vmm.boot.BootException if the kernel cannot be booted
     */
    public VirtualMachine build() {
        check(config, accelerator);
        Closer closer = new Closer();
        try {
            return build(closer);
        } catch (AcceleratorException e) {
            closer.close();
            throw new VmException(VmException.Code.HOST, String.valueOf(e.getMessage()), e);
        } catch (LinuxException | OutOfMemoryError e) {
            closer.close();
            boolean limited = e instanceof LinuxException l && l.errno() == LinuxException.EFBIG;
            throw new VmException(
                    VmException.Code.HOST,
                    (limited
                                    ? "a guest of %s needs a larger 'ulimit -f'; raise it, or give"
                                            + " the guest less."
                                    : "the host does not have enough free memory for a guest of"
                                            + " %s; give it less.")
                            .formatted(MemorySize.format(config.memoryBytes())),
                    e);
        } catch (RuntimeException e) {
            closer.close();
            throw e;
        }
    }

    private VirtualMachine build(Closer closer) {
        if (saved != null || incoming != null) {
            AssignedDevices.checkNone(config, "restore the VM");
        }
        FirmwareConfig wanted = config.firmware();
        boolean locked = incoming != null && incoming.sameHost();
        FirmwareDevices firmware =
                wanted == null ? null : new FirmwareDevices(wanted, locked, closer);
        SavedMachine origin = saved;
        GuestMemory memory =
                origin == null ? memory(firmware, new Backing.Fresh()) : memory(firmware, origin);
        memory.bootBytes(config.bootMemory());
        Board board = new Board(config, accelerator, memory, finder, closer);
        board.incoming = incoming;
        board.identity = identity;
        for (GpuConfig gpu : config.devices(GpuConfig.class)) {
            if (gpus == null) {
                throw new VmException(
                        VmException.Code.CONFIGURATION, "this program cannot give a VM a GPU.");
            }
            board.compute = closer.add(gpus.apply(gpu));
        }
        AcpiMachine machine =
                new AcpiMachine(
                                config.cpus(),
                                Chipset.SERIAL_PORTS,
                                Chipset.hasKeyboard(config),
                                true)
                        .with(
                                !config.devices(WatchdogConfig.class).isEmpty(),
                                !config.devices(PanicConfig.class).isEmpty())
                        .withNodes(config.nodes())
                        .withPluggedCpus(config.pluggedCpus())
                        .withPci(PciWindows.fixed(board.physicalBits));
        if (firmware != null) {
            firmware.watch(board.peripherals.disks());
        } else {
            board.rewriteTables = () -> rewriteTables(board.current(machine), memory);
            if (origin == null && incoming == null) {
                load(machine, board);
            }
        }
        Chipset chipset = new Chipset(board);
        AcpiPm power = chipset.addTimersAndPower();
        PciSlots slots = addPci(board, firmware, machine);
        chipset.addSerialPort(console, firmware != null);
        chipset.addSerialPort(second, firmware != null);
        if (config.debugConsole()) {
            chipset.addDebugConsole("debug-console", Layout.DEBUG_CONSOLE_PORT, console);
        }
        if (firmware != null && firmware.debug()) {
            chipset.addDebugConsole("firmware-debug", Layout.FIRMWARE_DEBUG_PORT, firmwareDebug);
        }
        board.complete();
        board.distribute();
        return new VirtualMachine(board, slots, power::press, accelerator, trace, origin);
    }

    private GuestMemory memory(@Nullable FirmwareDevices firmware, Backing backing) {
        return firmware == null
                ? new GuestMemory(config.memoryBytes(), GuestMemory.LOW_RAM_LIMIT, 0, backing)
                : firmware.memory(config, backing);
    }

    private GuestMemory memory(@Nullable FirmwareDevices firmware, SavedMachine origin) {
        try {
            return memory(firmware, origin.memory());
        } catch (IOException | IllegalArgumentException e) {
            throw origin.unusable(e);
        }
    }

    private PciSlots addPci(Board board, @Nullable FirmwareDevices firmware, AcpiMachine machine) {
        // The reset register lies among the configuration ports: the bridge passes it on.
        ResetControl reset = new ResetControl(() -> board.reset(new Outcome.Reset()));
        PciHostBridge bridge =
                firmware == null
                        ? new PciHostBridge(board.mmio, board.ports, reset, Layout.ECAM)
                        : firmware.bridge(board, reset);
        board.ports.add(Layout.PCI_CONFIG_PORT, PciHostBridge.PORTS, bridge.ports());
        PciSlots slots = new PciSlots(board, bridge, givenSlots);
        List<String> chipset = board.parts.names();
        StandardDevices.add(board.memory, slots);
        board.hasFrameBuffer =
                firmware != null && board.keeps(Display.FRAME_BUFFER, saved, firmware.isUefi());
        OptionalDevices devices = new OptionalDevices(board, slots, console);
        devices.add(bare ? null : saved);
        if (bare) {
            Set<String> parts = new HashSet<>(board.parts.names());
            chipset.forEach(parts::remove);
            board.hiddenParts = parts;
            slots.hideAll(true);
        }
        if (firmware == null) {
            board.mmio.add(Layout.ECAM, PciHostBridge.ECAM_WINDOW, bridge.ecam());
            slots.assignAddresses();
        } else {
            boolean vga = board.keeps(Display.VGA, saved, firmware.hasVgaBios());
            if (vga && board.peripherals.display() instanceof Display display) {
                display.addVga(board);
            }
            firmware.add(board, bridge, machine, devices.disks().bootOrder(), vga);
        }
        board.parts.add(Parts.AFTER_DEVICES, reset);
        board.parts.add("pci", bridge);
        slots.complete();
        return slots;
    }

    private static void rewriteTables(AcpiMachine machine, GuestMemory memory) {
        AcpiTables.write(memory, machine);
        if (LoadedLinux.in(memory) instanceof LoadedLinux linux) {
            linux.rewriteMemoryMap();
        }
    }

    private void load(AcpiMachine machine, Board board) {
        long rsdp = AcpiTables.write(board.memory, machine);
        Smbios.write(board.memory, identity.uuid());
        BootEntry entry = BootLoader.load(config.bootRequest().withRsdp(rsdp), board.memory);
        Vcpu boot = board.cpus.getFirst();
        boot.restore(entry.toCpuState(boot.state()));
    }
}
