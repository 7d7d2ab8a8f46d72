package io.queztl.machine.memory;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.Arrays;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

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

    /** The page's content is on another host; an access waits for the {@link PageSource}. */
    public static final int ABSENT = 16;

    /** Writes to pages with any of these bits take the slow path. */
    public static final int WRITE_SLOW = CODE | READ_ONLY;

    private static final VarHandle BITS = MethodHandles.arrayElementVarHandle(byte[].class);

    /** Pages that share a byte of {@link #summary}: 2 MiB. */
    private static final int GROUP = 512;

    private final int pages;

    /**
     * By group, so that RAM which the guest never uses costs next to nothing: the frame of its
     * first page if the others follow that, or -1. A group that is mapped otherwise has {@link
     * #frames}.
     */
    private final int[] firstFrames;

    private final int[] @Nullable [] frames;

    /** By group; null until a page of it gets a bit. */
    private final AtomicReferenceArray<byte @Nullable []> bits;

    /**
     * {@link #DIRTY} and {@link #TOUCHED} for each group with such a page, so that a scan skips the
     * others. A writer sets the page's bit first, and a scan clears the group's bit first.
     */
    private final byte[] summary;

    private volatile boolean dirtyLogging;
    private int generation;
    private volatile long remappedEnd;
    private volatile @Nullable PageSource source;

    SecondStage(int pages) {
        this.pages = pages;
        int groups = Math.ceilDiv(pages, GROUP);
        firstFrames = new int[groups];
        frames = new int[groups][];
        bits = new AtomicReferenceArray<>(groups);
        summary = new byte[groups];
        Arrays.fill(firstFrames, -1);
    }

    /** Sets what is behind pages: memory from {@code ramOffset} on, or nothing if it is -1. */
    void map(long guestPhysical, long bytes, long ramOffset, boolean readOnly) {
        generation++;
        int first = (int) (guestPhysical / PAGE_SIZE);
        int end = first + (int) (bytes / PAGE_SIZE);
        for (int page = first; page < end; ) {
            int group = page / GROUP;
            int frame = ramOffset < 0 ? -1 : (int) (ramOffset / PAGE_SIZE) + page - first;
            if (page % GROUP == 0
                    && end - page >= GROUP
                    && !readOnly
                    && frames[group] == null
                    && bits.get(group) == null) {
                firstFrames[group] = frame;
                page += GROUP;
                continue;
            }
            frames(group)[page % GROUP] = frame;
            if (readOnly) {
                set((long) page * PAGE_SIZE, READ_ONLY);
            } else {
                clear((long) page * PAGE_SIZE, READ_ONLY);
            }
            page++;
        }
    }

    private int[] frames(int group) {
        int[] table = frames[group];
        if (table == null) {
            table = new int[GROUP];
            for (int i = 0; i < GROUP; i++) {
                table[i] = firstFrames[group] < 0 ? -1 : firstFrames[group] + i;
            }
            VarHandle.storeStoreFence(); // other vCPUs may be reading
            frames[group] = table;
        }
        return table;
    }

    /**
     * Where the RAM of a guest-physical page is; waits for a page that is {@link #ABSENT}.
     *
     * @param guestPhysical any address in the page
     * @return the offset of the page's first byte in {@link GuestMemory#ram()}, or -1 where there
     *     is no RAM: MMIO or a hole
     */
    public long ramPage(long guestPhysical) {
        long page = guestPhysical >>> 12;
        if (page >= pages) {
            return -1;
        }
        if (source != null) {
            fetch(guestPhysical, 1);
        }
        int group = (int) page / GROUP;
        int[] table = frames[group];
        int first = firstFrames[group];
        int frame =
                table != null
                        ? table[(int) page % GROUP]
                        : first < 0 ? -1 : first + (int) page % GROUP;
        return frame < 0 ? -1 : (long) frame << 12;
    }

    /** Sets the source of {@link #ABSENT} pages; null once no page is absent. */
    public void pageSource(@Nullable PageSource pages) {
        source = pages;
    }

    /** Whether any page may be {@link #ABSENT}. */
    public boolean hasAbsentPages() {
        return source != null;
    }

    /** The guest-physical address from which on no page was ever remapped. */
    public long remappedEnd() {
        return remappedEnd;
    }

    /** Notes that pages up to an address are about to be remapped. */
    void remapping(long end) {
        remappedEnd = Math.max(remappedEnd, end);
    }

    /** A number that changes whenever pages get other memory behind them. */
    public int generation() {
        return generation;
    }

    /** Returns when no page of the range is {@link #ABSENT}. */
    void fetch(long guestPhysical, long bytes) {
        PageSource pages = source;
        if (pages == null) {
            return;
        }
        long end = guestPhysical + bytes;
        for (long at = guestPhysical & -PAGE_SIZE; at < end; at += PAGE_SIZE) {
            if ((state(at) & ABSENT) != 0) {
                pages.fetch(at, end - at);
                return;
            }
        }
    }

    /** The state bits of the page that holds {@code guestPhysical}; 0 where there is no RAM. */
    public int state(long guestPhysical) {
        long page = guestPhysical >>> 12;
        byte[] states = page >= pages ? null : bits.get((int) page / GROUP);
        return states == null ? 0 : (byte) BITS.getVolatile(states, (int) page % GROUP) & 0xff;
    }

    /** Sets state bits of one page. */
    public void set(long guestPhysical, int mask) {
        int page = (int) (guestPhysical >>> 12);
        if (bits.get(page / GROUP) == null) {
            boolean _ = bits.compareAndSet(page / GROUP, null, new byte[GROUP]);
        }
        BITS.getAndBitwiseOr(
                Objects.requireNonNull(bits.get(page / GROUP)), page % GROUP, (byte) mask);
        int written = mask & (DIRTY | TOUCHED);
        if (written != 0 && ((byte) BITS.getVolatile(summary, page / GROUP) & written) != written) {
            BITS.getAndBitwiseOr(summary, page / GROUP, (byte) written);
        }
    }

    /** Clears state bits of one page; returns the bits before. */
    public int clear(long guestPhysical, int mask) {
        int page = (int) (guestPhysical >>> 12);
        byte[] states = bits.get(page / GROUP);
        return states == null
                ? 0
                : (byte) BITS.getAndBitwiseAnd(states, page % GROUP, (byte) ~mask) & 0xff;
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
            take(DIRTY | TOUCHED, page -> {});
        }
        dirtyLogging = on;
    }

    /**
     * For accelerators that use {@link #TOUCHED}: makes it {@link #DIRTY}. Only after that vCPUs
     * drop what lets them write unseen, so that a page is named once more rather than never.
     */
    public void gather() {
        take(TOUCHED, page -> set(page, DIRTY));
    }

    /**
     * Clears {@link #DIRTY} in all pages. The time depends on the number of dirty pages, and hardly
     * on the size of the memory.
     *
     * @param dirty receives the guest-physical address of each page that had the bit, in order
     */
    public void takeDirty(LongConsumer dirty) {
        take(DIRTY, dirty);
    }

    private void take(int mask, LongConsumer found) {
        VarHandle.fullFence();
        for (int group = 0; group < summary.length; group++) {
            if ((summary[group] & mask) != 0) {
                BITS.getAndBitwiseAnd(summary, group, (byte) ~mask);
                take(group, mask, found);
            }
        }
    }

    private void take(int group, int mask, LongConsumer found) {
        byte[] states = Objects.requireNonNull(bits.get(group));
        for (int i = 0; i < GROUP; i++) {
            if ((states[i] & mask) != 0) {
                BITS.getAndBitwiseAnd(states, i, (byte) ~mask);
                found.accept((long) (group * GROUP + i) << 12);
            }
        }
    }

    /** True if a write to this page must take the slow path. */
    public boolean writeIsSlow(long guestPhysical) {
        return (state(guestPhysical) & WRITE_SLOW) != 0;
    }
}
