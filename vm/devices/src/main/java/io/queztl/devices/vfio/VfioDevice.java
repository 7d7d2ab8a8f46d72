package io.queztl.devices.vfio;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.queztl.linux.DeviceFile;
import io.queztl.linux.EventCounter;
import io.queztl.linux.LinuxException;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.memory.SecondStage;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A device that is bound to the host's driver {@code vfio-pci}, by its descriptor. */
final class VfioDevice implements HostDevice, AutoCloseable {
    private static final int REGION_INFO_BYTES = 32, IRQ_INFO_BYTES = 16, IRQ_SET_BYTES = 20;

    /** A region's flags READ, WRITE and MMAP. */
    private static final int MAPPABLE = 7;

    private static final int DATA_NONE = 1, DATA_EVENTFD = 4;
    private static final int ACTION_UNMASK = 0x10, ACTION_TRIGGER = 0x20;

    private final String address;
    private final DeviceFile file;
    private final Arena arena = Arena.ofShared();

    /** By region: its size, its position in the file, and its mapping. */
    private final long[] sizes = new long[CONFIG + 1];

    private final long[] positions = new long[CONFIG + 1];
    private final @Nullable MemorySegment[] mappings = new @Nullable MemorySegment[CONFIG + 1];

    /**
     * @param file closed with this
     */
    VfioDevice(String address, DeviceFile file) {
        this.address = address;
        this.file = file;
        for (int region = 0; region <= CONFIG; region++) {
            describe(region);
        }
    }

    private void describe(int region) {
        try (Arena local = Arena.ofConfined()) {
            MemorySegment info = VfioRequest.structure(local, REGION_INFO_BYTES);
            info.set(JAVA_INT, 8, region);
            if (!VfioRequest.DEVICE_GET_REGION_INFO.attempt(file, info)) {
                return;
            }
            sizes[region] = info.get(JAVA_LONG, 16);
            positions[region] = info.get(JAVA_LONG, 24);
            if ((info.get(JAVA_INT, 4) & MAPPABLE) == MAPPABLE
                    && sizes[region] >= SecondStage.PAGE_SIZE) {
                mappings[region] = file.map(positions[region], sizes[region], arena);
            }
        } catch (LinuxException e) {
            // Some drivers allow only parts to be mapped. Reads and writes of the file still work.
        }
    }

    @Override
    public String address() {
        return address;
    }

    @Override
    public long size(int region) {
        return sizes[region];
    }

    @Override
    public long read(int region, long offset, int size) {
        try (Arena local = Arena.ofConfined()) {
            MemorySegment value = local.allocate(JAVA_LONG);
            return file.read(positions[region] + offset, value.asSlice(0, size))
                    ? value.get(GuestMemory.I64, 0)
                    : -1L >>> Long.SIZE - size * Byte.SIZE;
        }
    }

    @Override
    public void write(int region, long offset, int size, long value) {
        try (Arena local = Arena.ofConfined()) {
            MemorySegment bytes = local.allocate(JAVA_LONG);
            bytes.set(GuestMemory.I64, 0, value);
            boolean _ = file.write(positions[region] + offset, bytes.asSlice(0, size));
        }
    }

    @Override
    public @Nullable MemorySegment mapping(int bar) {
        return mappings[bar];
    }

    @Override
    public int vectors(Interrupt kind) {
        try (Arena local = Arena.ofConfined()) {
            MemorySegment info = VfioRequest.structure(local, IRQ_INFO_BYTES);
            info.set(JAVA_INT, 8, kind.index);
            return VfioRequest.DEVICE_GET_IRQ_INFO.attempt(file, info) ? info.get(JAVA_INT, 12) : 0;
        }
    }

    @Override
    public boolean connect(Interrupt kind, List<EventCounter> counters) {
        return setInterrupts(kind, DATA_EVENTFD | ACTION_TRIGGER, counters.size(), counters);
    }

    @Override
    public void disconnect(Interrupt kind) {
        boolean _ = setInterrupts(kind, DATA_NONE | ACTION_TRIGGER, 0, List.of());
    }

    @Override
    public void unmaskPin() {
        boolean _ = setInterrupts(Interrupt.INTX, DATA_NONE | ACTION_UNMASK, 1, List.of());
    }

    private boolean setInterrupts(
            Interrupt kind, int flags, int count, List<EventCounter> counters) {
        try (Arena local = Arena.ofConfined()) {
            MemorySegment set =
                    VfioRequest.structure(local, IRQ_SET_BYTES + Integer.BYTES * counters.size());
            set.set(JAVA_INT, 4, flags);
            set.set(JAVA_INT, 8, kind.index);
            set.set(JAVA_INT, 16, count);
            for (int n = 0; n < counters.size(); n++) {
                long at = IRQ_SET_BYTES + (long) Integer.BYTES * n;
                counters.get(n).withDescriptor(descriptor -> set.set(JAVA_INT, at, descriptor));
            }
            return VfioRequest.DEVICE_SET_IRQS.attempt(file, set);
        }
    }

    @Override
    public boolean reset() {
        return VfioRequest.DEVICE_RESET.attempt(file, MemorySegment.NULL);
    }

    /** The kernel stops and resets the device once its mappings and its descriptor are gone. */
    @Override
    public void close() {
        arena.close();
        file.close();
    }
}
