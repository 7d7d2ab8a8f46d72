package io.queztl.devices.vfio;

import io.queztl.devices.pci.PciConfigSpace;
import io.queztl.linux.EventCounter;
import io.queztl.machine.memory.GuestMemory;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A PCI Express device behind VFIO's rules: one kind of interrupt at a time, a pin that masks
 * itself, and memory that must not be touched in D3. It records what breaks a rule.
 */
final class FakeDevice implements HostDevice {
    /** Offsets of the capabilities. */
    static final int POWER = 0x40, MSI = 0x50, MSIX = 0x70, EXPRESS = 0x80, SR_IOV = 0x140;

    /** BAR 0 is 64-bit memory with the MSI-X table, 2 is ports, and 3 is too small to be mapped. */
    static final int BAR_BYTES = 0x8000, TABLE = 0x2000, PENDING = 0x5000, VECTORS = 64;

    private final PciConfigSpace config = new PciConfigSpace(0x8086, 0x10d3, 0x020000, 3);
    private final MemorySegment[] bars = new MemorySegment[CONFIG];
    private final Map<Interrupt, List<EventCounter>> connected = new EnumMap<>(Interrupt.class);

    final List<String> violations = new ArrayList<>();

    /** The most interrupts of one kind that the host has. */
    int hostVectors = VECTORS;

    boolean resets = true;
    int timesReset;

    /** Runs just before the device leaves D0. */
    Runnable beforeSleep = () -> {};

    private boolean pinHigh;
    private boolean pinMasked;

    FakeDevice() {
        long[] sizes = {BAR_BYTES, 0, 32, 256, 0, 0, 0};
        for (int bar = 0; bar < bars.length; bar++) {
            bars[bar] = Arena.ofAuto().allocate(sizes[bar], 4096);
        }
        config.set(PciConfigSpace.STATUS, 2, 0x10);
        config.set(PciConfigSpace.HEADER_TYPE, 1, 0x80);
        config.set(PciConfigSpace.BAR0, 4, 0xfeb0_0004);
        config.set(PciConfigSpace.BAR0 + 8, 4, 0xd001);
        config.set(PciConfigSpace.BAR0 + 12, 4, 0xfea0_0008);
        config.set(0x30, 4, 0xfe90_0000);
        config.set(PciConfigSpace.CAPABILITIES, 1, POWER);
        config.set(PciConfigSpace.INTERRUPT_PIN, 1, 2);
        config.set(POWER, 2, MSI << 8 | 0x01);
        config.set(MSI, 4, 0x0184 << 16 | MSIX << 8 | 0x05); // 4 vectors, 64 bits, maskable
        config.set(MSIX, 4, VECTORS - 1 << 16 | EXPRESS << 8 | 0x11);
        config.set(MSIX + 4, 4, TABLE);
        config.set(MSIX + 8, 4, PENDING);
        config.set(EXPRESS, 4, 0x0002 << 16 | 0x10);
        config.set(EXPRESS + 8, 2, 0x2810); // with "no snoop"
        config.set(EXPRESS + 0x0c, 4, 0x411);
        config.set(0x100, 4, SR_IOV << 20 | 0x1_0001);
        config.set(SR_IOV, 4, 0x180 << 20 | 0x1_0010);
        config.set(0x180, 4, 0x1_0003);
    }

    @Override
    public String address() {
        return "0000:03:00.0";
    }

    @Override
    public long size(int region) {
        return region == CONFIG ? PciConfigSpace.SIZE : bars[region].byteSize();
    }

    @Override
    public synchronized long read(int region, long offset, int size) {
        long value = 0;
        for (int n = 0; n < size; n++) {
            int each =
                    region == CONFIG
                            ? config.get((int) offset + n, 1)
                            : bars[region].get(GuestMemory.I8, offset + n) & 0xff;
            value |= (long) each << n * 8;
        }
        return value;
    }

    @Override
    public synchronized void write(int region, long offset, int size, long value) {
        if (region != CONFIG) {
            for (int n = 0; n < size; n++) {
                bars[region].set(GuestMemory.I8, offset + n, (byte) (value >> n * 8));
            }
            return;
        }
        if (offset >= PciConfigSpace.BAR0 && offset < 0x28 || offset >= MSI && offset < MSI + 24) {
            violations.add("wrote the host's addresses at 0x%x".formatted(offset));
        }
        if (offset == POWER + 4 && (value & 3) != 0) {
            beforeSleep.run();
        }
        config.set((int) offset, size, (int) value);
        if ((config.get(PciConfigSpace.COMMAND, 2) & PciConfigSpace.COMMAND_MEMORY) == 0) {
            violations.add("turned the memory off");
        }
    }

    @Override
    public @Nullable MemorySegment mapping(int bar) {
        return bar == 0 ? bars[0] : null;
    }

    @Override
    public int vectors(Interrupt kind) {
        return switch (kind) {
            case MSI -> 4;
            case MSIX -> VECTORS;
            case INTX, ERROR, REQUEST -> 1;
        };
    }

    @Override
    public synchronized boolean connect(Interrupt kind, List<EventCounter> counters) {
        boolean exclusive = kind != Interrupt.ERROR && kind != Interrupt.REQUEST;
        if (exclusive && !enabled().isEmpty() || counters.size() > vectors(kind)) {
            violations.add(
                    "connected %d %s beside '%s'".formatted(counters.size(), kind, enabled()));
        }
        if (counters.size() > hostVectors) {
            return false;
        }
        connected.put(kind, List.copyOf(counters));
        unmaskPin();
        return true;
    }

    @Override
    public synchronized void disconnect(Interrupt kind) {
        if (connected.remove(kind) == null) {
            violations.add("disconnected %s twice".formatted(kind));
        }
    }

    /** The device's own interrupts that are connected, such as {@code MSIX 16}; empty if none. */
    synchronized String enabled() {
        for (Interrupt kind : List.of(Interrupt.INTX, Interrupt.MSI, Interrupt.MSIX)) {
            if (connected.get(kind) instanceof List<EventCounter> counters) {
                return kind + " " + counters.size();
            }
        }
        return "";
    }

    synchronized void fire(Interrupt kind, int vector) {
        if (connected.get(kind) instanceof List<EventCounter> counters) {
            counters.get(vector).add(1);
        }
    }

    synchronized void pin(boolean high) {
        pinHigh = high;
        if (high && !pinMasked) {
            pinMasked = true;
            fire(Interrupt.INTX, 0);
        }
    }

    @Override
    public synchronized void unmaskPin() {
        pinMasked = false;
        pin(pinHigh);
    }

    @Override
    public synchronized boolean reset() {
        if ((config.get(PciConfigSpace.COMMAND, 2) & PciConfigSpace.COMMAND_BUS_MASTER) != 0) {
            violations.add("reset it with DMA on, which the host turns on again");
        }
        timesReset++;
        return resets;
    }
}
