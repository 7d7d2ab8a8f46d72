package io.queztl.devices.vfio;

import static io.queztl.devices.vfio.HostDevice.CONFIG;

import io.queztl.devices.pci.BarKind;
import io.queztl.devices.pci.PciConfigSpace;
import io.queztl.devices.pci.PciDevice;
import io.queztl.devices.pci.PciDeviceState;
import io.queztl.machine.bus.Bus;
import io.queztl.machine.irq.IrqLine;
import io.queztl.machine.irq.MsiSink;
import io.queztl.machine.memory.BarMapper;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.state.Snapshottable;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A device of the host on the guest's PCI bus. Addresses and interrupts are emulated, because the
 * real ones are the host's; everything else reaches the hardware.
 *
 * <p>Its state is the emulated part only. That is enough to reset the machine, not to save it.
 *
 * <p>Lock order: this, a BAR or the interrupts, the {@link PciDevice}.
 */
public final class AssignedDevice implements Snapshottable<PciDeviceState>, AutoCloseable {
    private static final int BAR_WIDE = 4, BAR_FLAGS = 0xf;
    private static final int POWER_CONTROL = 4, POWER_STATE = 3;

    /**
     * What the device is connected to.
     *
     * @param direct maps its BARs into the guest
     * @param pin the wire of INTA#
     * @param warnings receives lines for the user, without a full stop
     */
    public record Wiring(
            GuestMemory memory,
            BarMapper direct,
            Bus mmio,
            Bus ports,
            MsiSink messages,
            IrqLine pin,
            Consumer<String> warnings) {}

    private final HostDevice host;
    private final Wiring wiring;
    private final AssignedConfig config;
    private final PciDevice pci;
    private final AssignedInterrupts interrupts;
    private final List<AssignedBar> bars = new ArrayList<>();

    /** The offset of the register with the power state; -1 if there is none. */
    private final int powerControl;

    /** Whether the host device is in D0. */
    private boolean powered = true; // guarded by this

    /**
     * Takes over a device that has just been reset.
     *
     * @param host must outlive this
     * @throws io.queztl.linux.LinuxException if this process has no descriptor left
     * @throws IllegalArgumentException for a BAR that the guest's bus cannot have
     */
    public AssignedDevice(HostDevice host, Wiring wiring) {
        this.host = host;
        this.wiring = wiring;
        Capabilities capabilities = new Capabilities(host);
        config = new AssignedConfig(host, capabilities);
        IrqLine pin = host.vectors(HostDevice.Interrupt.INTX) > 0 ? wiring.pin : IrqLine.NONE;
        pci = new PciDevice(config.emulated, wiring.mmio, wiring.ports, wiring.messages, pin);
        int at = capabilities.offset(Capabilities.POWER);
        powerControl = at == 0 ? -1 : at + POWER_CONTROL;
        at = capabilities.offset(Capabilities.MSI);
        Msi msi = at == 0 ? null : new Msi(host, at, config, pci, wiring.messages);
        at = capabilities.offset(Capabilities.MSIX);
        MsixTable table = at == 0 ? null : new MsixTable(host, at, config, pci);
        for (int index = 0; index < AssignedConfig.BARS; index++) {
            if (host.size(index) != 0) {
                addBar(index, table);
            }
        }
        interrupts =
                new AssignedInterrupts(
                        host,
                        pci,
                        msi,
                        table == null ? null : table.msix,
                        wiring.messages,
                        wiring.warnings);
        pci.passThrough(new Hardware());
        config.initialize();
        interrupts.start();
    }

    private void addBar(int index, @Nullable MsixTable table) {
        int register = PciConfigSpace.BAR0 + 4 * index;
        int flags = (int) host.read(CONFIG, register, 4) & BAR_FLAGS;
        BarKind kind =
                (flags & AssignedConfig.BAR_PORTS) != 0
                        ? BarKind.PORTS
                        : (flags & BAR_WIDE) != 0 ? BarKind.MEMORY_64 : BarKind.MEMORY_32;
        List<MsixTable.Overlay> overlays =
                table == null ? List.of() : table.overlays(index, this::written);
        AssignedBar bar = new AssignedBar(host, index, overlays, wiring.memory, wiring.direct);
        pci.addBar(index, kind, host.size(index), bar);
        if (kind != BarKind.PORTS) {
            config.emulated.set(register, 4, flags); // whether it is prefetchable
        }
        bars.add(bar);
    }

    private void written(int vector) {
        interrupts.written(vector);
    }

    /** The function to plug into the bus. */
    public PciDevice pci() {
        return pci;
    }

    /** The guest has ended an interrupt on the pin's wire, which other devices may share. */
    public void endOfInterrupt() {
        interrupts.resamplePin();
    }

    private final class Hardware implements PciDevice.Passthrough {
        @Override
        public int read(int offset, int size, int emulated) {
            return config.read(offset, size, emulated);
        }

        @Override
        public void write(int offset, int size, int value) {
            writeConfig(offset, size, value);
        }
    }

    private synchronized void writeConfig(int offset, int size, int value) {
        // Only aligned accesses reach the device, so no other one covers the power state.
        boolean power = offset == powerControl;
        if (power && (value & POWER_STATE) != 0) {
            powered = false;
            placeBars();
        }
        config.write(offset, size, value);
        if (power) {
            powered = (host.read(CONFIG, powerControl, 2) & POWER_STATE) == 0;
        }
        placeBars();
        interrupts.follow();
    }

    private void placeBars() {
        bars.forEach(bar -> bar.place(pci.barAddress(bar.index()), powered));
    }

    /** Stops the device's DMA and resets it; the machine's reset does so before it rewrites RAM. */
    public synchronized void resetHardware() {
        if (!powered) {
            writeConfig(powerControl, 2, 0);
        }
        interrupts.stop();
        config.initialize();
        if (!host.reset()) {
            wiring.warnings.accept(
                    "the host cannot reset device %s, so it keeps its state across the guest's reboot"
                            .formatted(host.address()));
        }
        config.initialize();
    }

    @Override
    public PciDeviceState state() {
        return pci.state();
    }

    /** Restores the emulated part, after {@link #resetHardware}. */
    @Override
    public synchronized void restore(PciDeviceState state) {
        pci.restore(state);
        placeBars();
        interrupts.follow();
    }

    @Override
    public synchronized void close() {
        powered = false;
        placeBars();
        interrupts.close();
    }
}
