package io.queztl.machine.memory;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.Arrays;

/**
 * The second-stage page table: for each guest-physical page of 4 KiB, the location of its RAM and
 * its state. Software TLBs are filled from guest page tables × this table. DMA finds RAM by {@link
 * GuestMemory#regions} and records its writes here.
 *
 * <p>Page states are bits; setting and clearing them is atomic and may be done by any thread. A bit
 * that makes writes leave the fast path ({@link #WRITE_SLOW}) only takes effect once the vCPUs have
 * dropped their TLB entries for the page, which the caller that sets the bit must arrange.
 */
public final class SecondStage {
    /** Bytes in a page. */
    public static final int PAGE_SIZE = 4096;

    /**
     * The page was written since the bit was cleared last, while {@link #dirtyLogging} was on: by
     * DMA at once, by vCPUs once their writes were gathered.
     */
    public static final int DIRTY = 1;

    /** The accelerator holds translated or decoded code of this page. */
    public static final int CODE = 2;

    /** The page is ROM: guest writes are dropped. */
    public static final int READ_ONLY = 4;

    /**
     * The accelerator's own note that vCPUs may write the page, unseen from now on; see {@link
     * #gather}.
     */
    public static final int TOUCHED = 8;

    /** Writes to pages with any of these bits take the slow path. */
    public static final int WRITE_SLOW = CODE | READ_ONLY;

    private static final VarHandle BITS = MethodHandles.arrayElementVarHandle(byte[].class);

    private final int[] frames;
    private final byte[] bits;
    private volatile boolean dirtyLogging;

    SecondStage(int pages) {
        frames = new int[pages];
        bits = new byte[pages];
        Arrays.fill(frames, -1);
    }

    /** Sets what is behind pages: memory from {@code ramOffset} on, or nothing if it is -1. */
    void map(long guestPhysical, long bytes, long ramOffset, boolean readOnly) {
        int first = (int) (guestPhysical / PAGE_SIZE);
        for (int i = 0; i < bytes / PAGE_SIZE; i++) {
            frames[first + i] = ramOffset < 0 ? -1 : (int) (ramOffset / PAGE_SIZE) + i;
            long page = guestPhysical + (long) i * PAGE_SIZE;
            if (readOnly) {
                set(page, READ_ONLY);
            } else {
                clear(page, READ_ONLY);
            }
        }
    }

    /**
     * Where the RAM of a guest-physical page is.
     *
     * @param guestPhysical any address in the page
     * @return the offset of the page's first byte in {@link GuestMemory#ram()}, or -1 where there
     *     is no RAM: MMIO or a hole
     */
    public long ramPage(long guestPhysical) {
        long page = guestPhysical >>> 12;
        if (page >= frames.length) {
            return -1;
        }
        int frame = frames[(int) page];
        return frame < 0 ? -1 : (long) frame << 12;
    }

    /** The state bits of the page that holds {@code guestPhysical}; 0 where there is no RAM. */
    public int state(long guestPhysical) {
        long page = guestPhysical >>> 12;
        return page >= bits.length ? 0 : (byte) BITS.getVolatile(bits, (int) page) & 0xff;
    }

    /** Sets state bits of one page. */
    public void set(long guestPhysical, int mask) {
        BITS.getAndBitwiseOr(bits, (int) (guestPhysical >>> 12), (byte) mask);
    }

    /** Clears state bits of one page; returns the bits before. */
    public int clear(long guestPhysical, int mask) {
        return (byte) BITS.getAndBitwiseAnd(bits, (int) (guestPhysical >>> 12), (byte) ~mask)
                & 0xff;
    }

    /** Whether writes must be recorded in {@link #DIRTY}, or {@link #TOUCHED}. */
    public boolean dirtyLogging() {
        return dirtyLogging;
    }

    /**
     * For accelerators: switches dirty logging. When it begins no page counts as written; vCPUs
     * must then drop what lets them write unseen.
     */
    public void dirtyLogging(boolean on) {
        if (on) {
            for (int page = 0; page < bits.length; page++) {
                if ((bits[page] & (DIRTY | TOUCHED)) != 0) {
                    BITS.getAndBitwiseAnd(bits, page, (byte) ~(DIRTY | TOUCHED));
                }
            }
        }
        dirtyLogging = on;
    }

    /**
     * For accelerators that use {@link #TOUCHED}: makes it {@link #DIRTY}. Only after that vCPUs
     * drop what lets them write unseen, so that a page is named once more rather than never.
     */
    public void gather() {
        for (int page = 0; page < bits.length; page++) {
            if ((bits[page] & TOUCHED) != 0) {
                BITS.getAndBitwiseOr(bits, page, (byte) DIRTY);
                BITS.getAndBitwiseAnd(bits, page, (byte) ~TOUCHED);
            }
        }
    }

    /** True if a write to this page must take the slow path. */
    public boolean writeIsSlow(long guestPhysical) {
        return (state(guestPhysical) & WRITE_SLOW) != 0;
    }
}
