package io.queztl.devices.vfio;

import io.queztl.machine.bus.BusDevice;
import io.queztl.machine.memory.BarMapper;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.memory.SecondStage;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import org.jspecify.annotations.Nullable;

/**
 * One BAR of an assigned device. Its pages are mapped into the guest if the accelerator can do
 * that, except those with emulated ranges. All other accesses arrive here, and go on through this
 * process's mapping, or else through the device's file.
 */
final class AssignedBar implements BusDevice {
    private static final long PAGE = SecondStage.PAGE_SIZE;

    private final HostDevice host;
    private final int index;
    private final long size;
    private final @Nullable MemorySegment mapping;
    private final List<MsixTable.Overlay> overlays;
    private final GuestMemory memory;
    private final BarMapper direct;

    /** Accesses to the mapping share it; {@link #place} excludes them. */
    private final ReadWriteLock lock = new ReentrantReadWriteLock();

    // guarded by lock
    private boolean awake = true;
    private long placedAt = -1;
    private final List<Long> mapped = new ArrayList<>();

    AssignedBar(
            HostDevice host,
            int index,
            List<MsixTable.Overlay> overlays,
            GuestMemory memory,
            BarMapper direct) {
        this.host = host;
        this.index = index;
        this.overlays =
                overlays.stream()
                        .sorted(Comparator.comparingLong(MsixTable.Overlay::offset))
                        .toList();
        this.memory = memory;
        this.direct = direct;
        size = host.size(index);
        mapping = host.mapping(index);
    }

    int index() {
        return index;
    }

    /**
     * Moves the guest's mapping.
     *
     * @param address where the bus has the BAR, or -1
     * @param powered false while the device's memory must not be touched
     */
    void place(long address, boolean powered) {
        lock.writeLock().lock();
        try {
            awake = powered;
            long wanted = powered ? address : -1;
            if (mapping != null && wanted != placedAt) {
                placedAt = wanted;
                mapped.forEach(direct::unmap);
                mapped.clear();
                if (wanted >= 0) {
                    mapAroundOverlays(mapping);
                }
            }
        } finally {
            lock.writeLock().unlock();
        }
    }

    private void mapAroundOverlays(MemorySegment all) {
        long start = 0;
        for (MsixTable.Overlay overlay : overlays) {
            map(all, start, Math.min(overlay.offset() & -PAGE, size));
            start = Math.max(start, overlay.offset() + overlay.bytes() + PAGE - 1 & -PAGE);
        }
        map(all, start, size);
    }

    private void map(MemorySegment all, long start, long end) {
        if (start < end && direct.map(placedAt + start, all.asSlice(start, end - start))) {
            mapped.add(placedAt + start);
        }
    }

    private MsixTable.@Nullable Overlay overlay(long offset, int bytes) {
        for (MsixTable.Overlay overlay : overlays) {
            if (overlay.overlaps(offset, bytes)) {
                return overlay;
            }
        }
        return null;
    }

    @Override
    public long read(long offset, int bytes) {
        if (overlay(offset, bytes) instanceof MsixTable.Overlay overlay) {
            long at = offset - overlay.offset();
            return at < 0 ? -1 : overlay.model().read(at, bytes);
        }
        lock.readLock().lock();
        try {
            if (!awake || offset + bytes > size) {
                return -1;
            }
            if (mapping == null || offset % bytes != 0) {
                return host.read(index, offset, bytes);
            }
            return switch (bytes) {
                case 8 -> mapping.get(ValueLayout.JAVA_LONG, offset);
                case 4 -> mapping.get(ValueLayout.JAVA_INT, offset);
                case 2 -> mapping.get(ValueLayout.JAVA_SHORT, offset);
                default -> mapping.get(ValueLayout.JAVA_BYTE, offset);
            };
        } finally {
            endAccess();
        }
    }

    @Override
    public void write(long offset, int bytes, long value) {
        if (overlay(offset, bytes) instanceof MsixTable.Overlay overlay) {
            if (offset >= overlay.offset()) {
                overlay.model().write(offset - overlay.offset(), bytes, value);
            }
            return;
        }
        lock.readLock().lock();
        try {
            if (!awake || offset + bytes > size) {
                return;
            }
            if (mapping == null || offset % bytes != 0) {
                host.write(index, offset, bytes, value);
                return;
            }
            switch (bytes) {
                case 8 -> mapping.set(ValueLayout.JAVA_LONG, offset, value);
                case 4 -> mapping.set(ValueLayout.JAVA_INT, offset, (int) value);
                case 2 -> mapping.set(ValueLayout.JAVA_SHORT, offset, (short) value);
                default -> mapping.set(ValueLayout.JAVA_BYTE, offset, (byte) value);
            }
        } finally {
            endAccess();
        }
    }

    /**
     * A driver that polls learns of a finished transfer from a register, or acknowledges it there.
     */
    private void endAccess() {
        lock.readLock().unlock();
        memory.writtenUnseen();
    }
}
