package io.queztl.vmm.snapshot;

import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * Which pages of a memory a {@link MemoryChanges} has: stretches of them by address, each of pages
 * that are in the file, or of zeros that are not. In bytes each is the number of its first page and
 * how many there are, less than 0 for zeros.
 */
final class PageRuns {
    static final int PAGE = 4096;

    /** Of a run. */
    static final int BYTES = 2 * Integer.BYTES;

    private int[] first = new int[256];
    private int[] pages = new int[256];

    /** How many pages in the file come before. */
    private int[] before = new int[256];

    private int count;
    private int stored;

    int count() {
        return count;
    }

    /** Pages in the file. */
    int stored() {
        return stored;
    }

    /** Where a run begins in the memory, in bytes. */
    long start(int run) {
        return (long) first[run] * PAGE;
    }

    /** Where it ends. */
    long end(int run) {
        return start(run) + (long) Math.abs(pages[run]) * PAGE;
    }

    boolean zeros(int run) {
        return pages[run] < 0;
    }

    /** Where its pages begin among those in the file, in bytes. */
    long place(int run) {
        return (long) before[run] * PAGE;
    }

    /** The first run that ends behind a position; their number if there is none. */
    int behind(long position) {
        int low = 0;
        int high = count;
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (end(middle) > position) {
                high = middle;
            } else {
                low = middle + 1;
            }
        }
        return low;
    }

    /**
     * Adds pages behind all others.
     *
     * @param start in bytes, as is {@code end}; both are multiples of the page size
     */
    void add(long start, long end, boolean zeros) {
        int length = Math.toIntExact((end - start) / PAGE);
        if (count > 0 && end(count - 1) == start && zeros(count - 1) == zeros) {
            pages[count - 1] += zeros ? -length : length;
        } else {
            append(Math.toIntExact(start / PAGE), zeros ? -length : length);
        }
        stored += zeros ? 0 : length;
    }

    private void append(int page, int length) {
        if (count == first.length) {
            first = Arrays.copyOf(first, 2 * count);
            pages = Arrays.copyOf(pages, 2 * count);
            before = Arrays.copyOf(before, 2 * count);
        }
        first[count] = page;
        pages[count] = length;
        before[count] = stored;
        count++;
    }

    /** Adds all to the end of a buffer that has room for them. */
    void write(ByteBuffer to) {
        for (int i = 0; i < count; i++) {
            to.putInt(first[i]).putInt(pages[i]);
        }
    }

    /**
     * Adds runs in the format of {@link #write}; the input is untrusted.
     *
     * @throws IllegalArgumentException if they are not in order
     */
    void read(ByteBuffer from) {
        while (from.hasRemaining()) {
            int page = from.getInt();
            int length = from.getInt();
            boolean behind = page >= 0 && (count == 0 || (long) page * PAGE >= end(count - 1));
            if (!behind || length == 0 || page + Math.abs((long) length) > Integer.MAX_VALUE) {
                throw new IllegalArgumentException("its pages are not in order");
            }
            append(page, length);
            stored = Math.addExact(stored, Math.max(0, length));
        }
    }
}
