package io.queztl.emulator.machinecode;

import io.queztl.emulator.mmu.RawMemory;

/**
 * Marks the addresses at which the {@link HostTlb}s of a vCPU may have pieces of large pages, all
 * of which one INVLPG must drop. A byte stands for 4 MiB, in a second table for 1 GiB. Addresses of
 * the same half share bytes, which costs only time.
 */
public final class LargePages {
    /** Bits of a mark: the large page was read or written; it was fetched from. */
    public static final int DATA = 1, CODE = 2;

    /** For each table: the shift of an address, and the number of bytes for each half. */
    static final int SHIFT = 22, MARKS = 1024, HUGE_SHIFT = 30, HUGE_MARKS = 256;

    /** Small pages for each byte of the first table. */
    static final int PAGES = 1 << SHIFT - 12;

    private static final RawMemory HOST = RawMemory.HOST;

    private final long frame;

    LargePages(long frame) {
        this.frame = frame;
    }

    private static long index(long linear, int shift, int marks) {
        return (linear >>> shift & marks - 1) << 1 | linear >>> 63;
    }

    static boolean shareMark(long first, long second) {
        return index(first, SHIFT, MARKS) == index(second, SHIFT, MARKS);
    }

    private long mark(long linear, boolean huge) {
        return frame
                + (huge
                        ? Frame.HUGE_PAGES + index(linear, HUGE_SHIFT, HUGE_MARKS)
                        : Frame.LARGE_PAGES + index(linear, SHIFT, MARKS));
    }

    /** Marks a page of 2 MiB, 4 MiB or 1 GiB, given by the binary logarithm of its size. */
    public void add(long linear, int pageShift, int use) {
        long mark = mark(linear, pageShift > SHIFT);
        HOST.putByte(mark, (byte) (HOST.getByte(mark) | use));
    }

    /** Clears the mark of an address in the table for 1 GiB or in the other, and returns it. */
    public int take(long linear, boolean huge) {
        long mark = mark(linear, huge);
        int use = HOST.getByte(mark);
        HOST.putByte(mark, (byte) 0);
        return use;
    }
}
