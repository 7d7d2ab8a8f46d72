package io.queztl.vmm.builder;

import io.queztl.devices.irq.IoApic;
import io.queztl.devices.irq.IrqRouter;
import io.queztl.devices.irq.Pic;
import io.queztl.devices.legacy.I8042;
import io.queztl.devices.legacy.Serial;
import io.queztl.devices.power.GenerationId;
import io.queztl.devices.share.InputGate;
import io.queztl.devices.vfio.AssignedDevice;
import io.queztl.devices.virtio.VirtioDevice;
import io.queztl.images.disk.DiskMirror;
import io.queztl.images.disk.MigratableImage;
import io.queztl.images.disk.MirroredImage;
import io.queztl.machine.bus.Bus;
import io.queztl.machine.compute.ComputeService;
import io.queztl.machine.cpu.Accelerator;
import io.queztl.machine.cpu.CpuModel;
import io.queztl.machine.cpu.Vcpu;
import io.queztl.machine.cpu.VmCpus;
import io.queztl.machine.cpu.VmParameters;
import io.queztl.machine.irq.LocalApics;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.node.Distribution;
import io.queztl.machine.time.TimerThread;
import io.queztl.machine.time.VmClock;
import io.queztl.vmm.acpi.AcpiMachine;
import io.queztl.vmm.config.MachineIdentity;
import io.queztl.vmm.config.VfioConfig;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.config.VmException;
import io.queztl.vmm.layout.Layout;
import io.queztl.vmm.snapshot.MachineState;
import io.queztl.vmm.snapshot.SavedMachine;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A machine with its parts, in the power-on state: memory, time, buses, interrupt controllers and
 * vCPUs exist from the start, and devices are added later. A boot loader or a snapshot supplies the
 * content.
 *
 * <p>The fields are for the classes that add devices. Nothing runs yet.
 */
final class Board {
    private static final int MAX_LOOKS = 1000;

    /** Changes with {@link HotDevices}, as the lists of devices do. */
    volatile VmConfig config;

    /** Closes what the machine has opened. */
    final Closer closer;

    /** The width of a guest-physical address. */
    final int physicalBits;

    final GuestMemory memory;
    final VmClock clock;
    final TimerThread timers;
    final InputGate inputGate;
    final GuestInput input;
    final Bus mmio = new Bus();
    final Bus ports = new Bus();
    final LocalApics apics;
    final IoApic ioApic;
    final IrqRouter irqs;

    /** What the accelerator has made: {@link #cpus} and {@link #apics}. */
    final VmCpus accelerated;

    /** In order of their index. */
    final List<? extends Vcpu> cpus;

    final Parts parts = new Parts();

    /** What was plugged into the PCI bus, in order. */
    final List<VirtioDevice> devices = new CopyOnWriteArrayList<>();

    /** The host's devices on the PCI bus. */
    final List<AssignedDevice> assigned = new ArrayList<>();

    /** In the order of the configuration. */
    final List<DiskCopies.Source> disks = new CopyOnWriteArrayList<>();

    /** The images below {@link #disks}. */
    final List<MigratableImage> images = new CopyOnWriteArrayList<>();

    /** The images above {@link #disks}. */
    final List<MirroredImage> mirrored = new CopyOnWriteArrayList<>();

    /** Null unless the disks' changes are also kept elsewhere. */
    volatile @Nullable DiskMirror mirror;

    /** The first one is the console. */
    final List<Serial> serialPorts = new ArrayList<>();

    /** Run once, when the state is in place: they let the host's clients reach devices. */
    final List<Runnable> atStart = new ArrayList<>();

    /** What the owner of the VM works with. */
    final Peripherals peripherals = new Peripherals();

    /** Named networks. */
    final VmNetworks networks;

    /** What it may take of the host. */
    final Limiter limiter = new Limiter();

    /** What goes through its disks and networks. */
    final Meters meters = new Meters();

    /** The VM's outcome; the first thread to determine it completes the future. */
    final CompletableFuture<Outcome> exit = new CompletableFuture<>();

    /** Starts the machine again after a reset; false if that ends it. */
    BooleanSupplier restart = () -> false;

    /** Set with the chipset. */
    GenerationId generation = new GenerationId(() -> {});

    /** Null unless the machine is the target of a migration; set before devices are added. */
    @Nullable IncomingMachine incoming;

    MachineIdentity identity = MachineIdentity.NONE;

    /** The parts of the devices that the guest cannot see yet; see {@link MachineBuilder#bare}. */
    volatile Set<String> hiddenParts = Set.of();

    /** The GPU's service; null without a GPU. Set before devices are added. */
    @Nullable ComputeService compute;

    /** Whether a screen gets a frame buffer for UEFI. Set before devices are added. */
    boolean hasFrameBuffer;

    /** The firmware's variables; null without firmware. */
    @Nullable VariableStore variables;

    /** Null without a PS/2 keyboard. Set with the chipset. */
    @Nullable I8042 keyboard;

    /** Null unless the host plugs vCPUs and memory. Set with the chipset. */
    @Nullable HotSize hotSize;

    /** Describes the machine as it is now to a kernel that is loaded and has not run. */
    Runnable rewriteTables = () -> {};

    private final Pic pic;

    /**
     * @param finder knows the named networks of {@code config}
     * @param closer takes over {@code memory}, too
     */
    Board(
            VmConfig config,
            Accelerator accelerator,
            GuestMemory memory,
            NetworkFinder finder,
            Closer closer) {
        this.config = config;
        networks = new VmNetworks(finder);
        this.closer = closer;
        this.memory = closer.add(memory);
        if (!config.devices(VfioConfig.class).isEmpty()) {
            memory.allowUnseenWrites();
        }
        clock = new VmClock(config.timeScale());
        clock.standAt(0);
        inputGate = new InputGate(clock);
        input = new GuestInput(inputGate, clock, exit::isDone, devices, serialPorts);
        timers = closer.add(new TimerThread(clock));
        CpuModel model = accelerator.cpuModel(config.cpuModel());
        physicalBits = model.identity().physicalBits();
        accelerated =
                closer.add(
                        accelerator.create(
                                new VmParameters(
                                        memory,
                                        mmio,
                                        ports,
                                        timers,
                                        config.cpus(),
                                        model,
                                        config.nodes(),
                                        null)));
        cpus = accelerated.vcpus();
        apics = accelerated.apics();
        pic = new Pic(apics::externalChanged);
        apics.external(pic);
        ioApic = new IoApic(apics);
        irqs = new IrqRouter(pic, ioApic);
        mmio.add(Layout.IOAPIC, IoApic.WINDOW, ioApic);
        ports.add(Layout.PIC_MASTER_PORT, 2, pic.master());
        ports.add(Layout.PIC_SLAVE_PORT, 2, pic.slave());
        ports.add(Layout.PIC_ELCR_PORT, 2, pic.edgeLevel());
    }

    /**
     * Whether the machine gets a part that those of 0.5.0 lack. One that does not boot has it if it
     * had it.
     *
     * @param saved what the machine is restored from, or null
     * @param atBoot whether a machine that boots gets it
     */
    boolean keeps(String part, @Nullable SavedMachine saved, boolean atBoot) {
        if (saved == null) {
            return incoming == null ? atBoot : incoming.parts().contains(part);
        }
        try {
            return saved.hasPart(part);
        } catch (IOException e) {
            throw saved.unusable(e);
        }
    }

    /** How many vCPUs the guest has. */
    int pluggedCpus() {
        return hotSize == null ? cpus.size() : hotSize.slots().cpus();
    }

    /** Returns a machine's description with the vCPUs that are plugged now. */
    AcpiMachine current(AcpiMachine machine) {
        return hotSize == null ? machine : machine.withPluggedCpus(pluggedCpus());
    }

    /** Gives the other nodes of a distributed VM their shares of what was loaded into RAM. */
    void distribute() {
        if (accelerated.distribution() instanceof Distribution nodes) {
            try {
                nodes.start(reason -> end(new Outcome.NodeLost(reason)));
            } catch (IOException e) {
                throw new VmException(
                        VmException.Code.HOST,
                        "cannot start the VM: %s.".formatted(e.getMessage()),
                        e);
            }
        }
    }

    /** All devices are there: what is restored after them is added. */
    void complete() {
        input.connectAll();
        parts.add("pic", pic);
        parts.add("io-apic", ioApic);
        for (Vcpu cpu : cpus) {
            parts.add("cpu" + cpu.index(), cpu);
        }
        parts.add("local-apics", apics);
    }

    /**
     * Returns the state of everything but memory; the vCPUs and the clock must be paused.
     *
     * @throws VmException if the state does not settle
     */
    MachineState state() {
        timers.settle();
        // What comes from outside, such as a key, does not wait: all states are of one moment if
        // nothing has changed from one look to the next.
        SequencedMap<String, Record> states = parts.states();
        for (int i = 0; i < MAX_LOOKS; i++) {
            SequencedMap<String, Record> again = parts.states();
            if (again.equals(states)) {
                return new MachineState(clock.nanos(), states);
            }
            states = again;
        }
        throw new VmException(
                VmException.Code.HOST,
                "cannot save the VM while it is receiving so much input; try again.");
    }

    /**
     * Restores the machine's state; its memory must already match that state. The devices stay
     * paused until they are resumed.
     *
     * @throws IllegalArgumentException if the state is invalid or belongs to another machine
     */
    void restore(MachineState state) {
        devices.forEach(device -> device.pause(0));
        clock.standAt(state.nanos());
        parts.restore(hiddenParts.isEmpty() ? state.parts() : parts.completed(state.parts()));
    }

    /** Returns a state that lacks some parts. */
    static MachineState without(Set<String> hidden, MachineState state) {
        if (hidden.isEmpty()) {
            return state;
        }
        SequencedMap<String, Record> visible = new LinkedHashMap<>(state.parts());
        visible.keySet().removeAll(hidden);
        return new MachineState(state.nanos(), visible);
    }

    /** Brings the machine back to a state of its own, whose memory is there already. */
    void reset(MachineState powerOn) {
        clock.standAt(powerOn.nanos());
        parts.reset(powerOn.parts());
    }

    /** Handles a reset by the guest: the machine restarts or ends. */
    void reset(Outcome end) {
        if (!restart.getAsBoolean()) {
            end(end);
        }
    }

    /** Ends the VM, unless something else already has. */
    void end(Outcome outcome) {
        exit.complete(outcome);
    }
}
