package io.queztl.gpu.device;

import io.queztl.linux.Mmap;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.Map;
import java.util.OptionalLong;
import java.util.TreeMap;

/**
 * The global memory of a GPU: one window whose size is a power of two. A kernel's addresses are
 * offsets into the window and wrap around at its end, so a kernel can reach all of the window and
 * nothing else. The host provides only the pages that are touched. Thread-safe.
 *
 * <p>To save the memory, store each buffer's address and {@link #slice}. To restore it, {@link
 * #allocateAt} the same addresses before any program is loaded, since programs allocate their
 * constants here.
 */
public final class DeviceMemory implements AutoCloseable {
    private static final long PAGE = 64 << 10;
    private static final long HUGE_PAGE = 2 << 20;

    private final Arena arena = Arena.ofShared();
    private final MemorySegment window;
    private final long size;

    /** Sizes by address. */
    private final TreeMap<Long, Long> allocated = new TreeMap<>();

    private final TreeMap<Long, Long> free = new TreeMap<>();
    private long used;

    /**
     * Reserves the window.
     *
     * @param bytes a power of two from 1 MiB to {@link Limits#MEMORY_BYTES}
     */
    public DeviceMemory(long bytes) {
        if (Long.bitCount(bytes) != 1 || bytes < 1 << 20 || bytes > Limits.MEMORY_BYTES) {
            throw new IllegalArgumentException(
                    "GPU memory must be a power of two from 1 MiB to 2 GiB, not " + bytes);
        }
        size = bytes;
        long mapped = bytes + Limits.GUARD;
        if (Mmap.available()) {
            int access = Mmap.PROT_READ | Mmap.PROT_WRITE;
            MemorySegment all = Mmap.anonymous(mapped + HUGE_PAGE, access, arena);
            window = all.asSlice(-all.address() & HUGE_PAGE - 1, mapped);
        } else {
            window = arena.allocate(mapped, PAGE);
        }
        free.put((long) Limits.MARGIN, bytes - Limits.MARGIN);
    }

    /** The size of the window. */
    public long size() {
        return size;
    }

    /** The bytes that are allocated. */
    public synchronized long used() {
        return used;
    }

    /** The window with the guard behind it, for the engines. */
    public MemorySegment window() {
        return window;
    }

    /** A range of the window; throws {@link IndexOutOfBoundsException} if it is not inside. */
    public MemorySegment slice(long address, long bytes) {
        return window.asSlice(0, size).asSlice(address, bytes);
    }

    /** Returns the address of a new buffer of zeros, which is never 0, or nothing without room. */
    public synchronized OptionalLong allocate(long bytes) {
        if (bytes > 0 && bytes <= size) {
            for (Map.Entry<Long, Long> gap : free.entrySet()) {
                // Streams whose offsets in a page differ a little slow each other down.
                long address = bytes < PAGE ? gap.getKey() : gap.getKey() + 4095 & -4096;
                if (gap.getValue() >= bytes && allocateAt(address, bytes)) {
                    return OptionalLong.of(address);
                }
            }
        }
        return OptionalLong.empty();
    }

    /** Allocates a buffer of zeros at an address; false if the range is not free or not aligned. */
    public synchronized boolean allocateAt(long address, long bytes) {
        Map.Entry<Long, Long> gap = free.floorEntry(address);
        if (gap == null || bytes <= 0 || bytes > size || address % Limits.ALIGNMENT != 0) {
            return false;
        }
        long rounded = bytes + Limits.ALIGNMENT - 1 & -Limits.ALIGNMENT;
        long start = gap.getKey();
        long behind = start + gap.getValue() - address - rounded;
        if (address >= size || behind < 0) {
            return false;
        }
        free.remove(start);
        if (address > start) {
            free.put(start, address - start);
        }
        if (behind > 0) {
            free.put(address + rounded, behind);
        }
        allocated.put(address, rounded);
        used += rounded;
        clear(address, rounded);
        if (rounded >= HUGE_PAGE && Mmap.available()) {
            long first = address & -PAGE;
            Mmap.preferHugePages(window.asSlice(first, address + rounded - first & -PAGE));
        }
        return true;
    }

    /** Frees the buffer at an address, and returns its pages to the host. */
    public synchronized void free(long address) {
        Long bytes = allocated.remove(address);
        if (bytes == null) {
            throw new IllegalArgumentException("no buffer starts at " + address);
        }
        used -= bytes;
        clear(address, bytes);
        long start = address;
        long end = address + bytes;
        Map.Entry<Long, Long> before = free.floorEntry(address);
        if (before != null && before.getKey() + before.getValue() == address) {
            start = before.getKey();
        }
        Long after = free.remove(end);
        free.put(start, end - start + (after == null ? 0 : after));
    }

    private void clear(long address, long bytes) {
        long first = address + PAGE - 1 & -PAGE;
        long last = address + bytes & -PAGE;
        if (first >= last || !Mmap.available()) {
            window.asSlice(address, bytes).fill((byte) 0);
            return;
        }
        window.asSlice(address, first - address).fill((byte) 0);
        Mmap.discardCopy(window.asSlice(first, last - first));
        window.asSlice(last, address + bytes - last).fill((byte) 0);
    }

    /** Unmaps the window. Every launch that uses it must have returned. */
    @Override
    public void close() {
        arena.close();
    }
}
