package io.queztl.emulator.mmu;

import io.queztl.emulator.machinecode.Frame;

/**
 * Translations for one kind of access in one context: (tag, addend) pairs in a direct-mapped array,
 * which the fast paths read themselves. It knows which slots were filled, so that flushing what
 * little a short-lived process has used costs little, and where large pages lie, so that most
 * flushes of one page look at one slot.
 *
 * <p>Where a program's stack and data lie is chance, so now and then two pages that it uses all the
 * time have one slot. Machine code therefore keeps the entry that was driven out last, as a victim,
 * and swaps the two by itself. No victim outlives a flush of any kind.
 */
final class Tlb {
    /** Entries of each. */
    static final int ENTRIES = 4096;

    /** A tag that no address has. */
    static final long INVALID = 1;

    private static final int LISTED = 512;
    private static final int SMALL_PAGE = 12;

    /** Tags at even, addends at odd indices. */
    final long[] pairs = new long[2 * ENTRIES];

    private final boolean[] global = new boolean[ENTRIES];
    private final byte[] shift = new byte[ENTRIES];

    /** Global entries that were filled since they were last dropped. */
    private final Filled globals = new Filled();

    private final Filled others = new Filled();

    /** Entries that were filled, some of them more than once. */
    private static final class Filled {
        private final short[] entries = new short[LISTED];

        /** How many; more than {@link #LISTED} if they were too many. */
        private int count;

        void add(int entry) {
            if (count < LISTED) {
                entries[count++] = (short) entry;
            } else {
                count = LISTED + 1;
            }
        }
    }

    /** Where large pages lie, both inclusive; they compare unsigned. */
    private long largeLow = -1;

    private long largeHigh;

    /**
     * The address of the machine code's copy of these translations, or 0: pairs of a page and the
     * offset from its address to the host's.
     */
    private final long mirror;

    /** Where machine code has victims, or 0; an entry's is found by the low bits of its number. */
    private final long victims;

    /** Which victims there are, a bit each, and of which entries. */
    private long victimBits;

    private final short[] victimOf = new short[Frame.VICTIMS];

    /** What the copy's addresses are counted from. */
    private final long host;

    /** Which pages the copy has. */
    private final Copied copied;

    /** Pages that a copy may have. */
    enum Copied {
        /** All. */
        ALL,
        /** Those of the lower half. */
        LOWER,
        /** Global ones of the half that kernels use. */
        GLOBAL_UPPER
    }

    Tlb() {
        this(0, 0, 0, Copied.ALL);
    }

    /**
     * Creates an empty TLB with a mirror for host machine code.
     *
     * @param mirror address of the copy, 16 bytes an entry, or 0
     * @param victims address of the copy's victims, or 0
     * @param host the offset added to translated addresses
     */
    Tlb(long mirror, long victims, long host, Copied copied) {
        this.victims = victims;
        this.copied = copied;
        this.mirror = mirror;
        this.host = host;
        for (int e = 0; e < ENTRIES; e++) {
            drop(e);
        }
        for (int v = 0; victims != 0 && v < Frame.VICTIMS; v++) {
            RawMemory.HOST.putLong(victims + 16L * v, INVALID);
        }
    }

    /** Before an entry is filled: what it has for another page becomes a victim. */
    private void keepVictim(int entry, long newTag) {
        int v = entry % Frame.VICTIMS;
        long tag = pairs[2 * entry];
        if (tag == INVALID) {
            return;
        }
        if ((victimBits >>> v & 1) != 0) {
            dropVictim(v);
        }
        if (tag != newTag) {
            RawMemory.HOST.putLong(victims + 16L * v, tag);
            RawMemory.HOST.putLong(victims + 16L * v + 8, host + pairs[2 * entry + 1]);
            victimOf[v] = (short) entry;
            victimBits |= 1L << v;
        }
    }

    /** Machine code may have swapped it, so its entry is copied anew. */
    private void dropVictim(int v) {
        int e = victimOf[v];
        copy(2 * e, pairs[2 * e], pairs[2 * e + 1], global[e]);
        RawMemory.HOST.putLong(victims + 16L * v, INVALID);
        victimBits &= ~(1L << v);
    }

    private void dropVictims() {
        while (victimBits != 0) {
            dropVictim(Long.numberOfTrailingZeros(victimBits));
        }
    }

    private void drop(int entry) {
        pairs[2 * entry] = INVALID;
        if (mirror != 0) {
            dropCopy(entry);
        }
    }

    private void dropCopy(int entry) {
        // A page that belongs into another entry.
        RawMemory.HOST.putLong(mirror + 16L * entry, (entry ^ 1L) << SMALL_PAGE);
    }

    private void copy(int x, long tag, long addend, boolean isGlobal) {
        boolean wanted =
                switch (copied) {
                    case ALL -> true;
                    case LOWER -> tag >= 0;
                    case GLOBAL_UPPER -> isGlobal && Frame.upper(tag);
                };
        if (wanted) {
            RawMemory.HOST.putLong(mirror + 8L * x, tag);
            RawMemory.HOST.putLong(mirror + 8L * x + 8, host + addend);
        } else {
            dropCopy(x >> 1);
        }
    }

    /**
     * Fills a slot.
     *
     * @param x index of the tag
     * @param pageShift binary logarithm of the page's size
     */
    void set(int x, long tag, long addend, boolean isGlobal, int pageShift) {
        if (victims != 0) {
            keepVictim(x >> 1, tag);
        }
        pairs[x] = tag;
        pairs[x + 1] = addend;
        if (mirror != 0) {
            copy(x, tag, addend, isGlobal);
        }
        int e = x >> 1;
        global[e] = isGlobal;
        shift[e] = (byte) pageShift;
        (isGlobal ? globals : others).add(e);
        if (pageShift > SMALL_PAGE) {
            long low = tag >>> pageShift << pageShift;
            long high = low + (1L << pageShift) - 1;
            largeLow = Long.compareUnsigned(low, largeLow) < 0 ? low : largeLow;
            largeHigh = Long.compareUnsigned(high, largeHigh) > 0 ? high : largeHigh;
        }
    }

    /** Drops all. */
    void flush() {
        dropVictims();
        drop(globals, true);
        drop(others, false);
        largeLow = -1;
        largeHigh = 0;
    }

    /** Drops those that are not global. */
    void flushNonGlobal() {
        dropVictims();
        drop(others, false);
    }

    private void drop(Filled f, boolean areGlobal) {
        if (f.count <= LISTED) {
            for (int n = 0; n < f.count; n++) {
                int e = f.entries[n];
                if (global[e] == areGlobal) {
                    drop(e);
                }
            }
        } else {
            for (int e = 0; e < ENTRIES; e++) {
                if (global[e] == areGlobal) {
                    drop(e);
                }
            }
        }
        f.count = 0;
    }

    /** Drops the page at a linear address; of a large page all pieces. */
    void flushPage(long linear) {
        dropVictims();
        int x = Mmu.slot(linear);
        if (pairs[x] == (linear & Mmu.PAGE)) {
            drop(x >> 1);
        }
        if (!mayBeLarge(linear)) {
            return;
        }
        for (int e = 0; e < ENTRIES; e++) {
            if ((pairs[2 * e] ^ linear) >>> shift[e] == 0) {
                drop(e);
            }
        }
    }

    /** Whether a page that holds an address, and was filled, may be a large one. */
    boolean mayBeLarge(long linear) {
        return Long.compareUnsigned(linear, largeLow) >= 0
                && Long.compareUnsigned(linear, largeHigh) <= 0;
    }

    /** Whether the entry that an address has here is global. */
    boolean isGlobal(long linear) {
        return global[Mmu.slot(linear) >> 1];
    }

    /** Drops the entries that map to a page of RAM, given by its offset. */
    void flushTarget(long page) {
        dropVictims();
        flushTarget(globals, page);
        flushTarget(others, page);
    }

    private void flushTarget(Filled f, long page) {
        boolean listed = f.count <= LISTED;
        int length = listed ? f.count : ENTRIES;
        for (int n = 0; n < length; n++) {
            int e = listed ? f.entries[n] : n;
            if (pairs[2 * e] + pairs[2 * e + 1] == page) {
                drop(e);
            }
        }
    }
}
