package io.queztl.emulator.mmu;

import java.util.Arrays;

/**
 * Translations for one kind of access in one context: (tag, addend) pairs in a direct-mapped array,
 * which the fast paths read themselves. It knows which slots were filled, so that flushing what
 * little a short-lived process has used costs little, and where large pages lie, so that most
 * flushes of one page look at one slot.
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

    /**
     * For each half of the addresses: where large pages lie, both inclusive, and the largest shift.
     */
    private final long[] largeLow = new long[2], largeHigh = new long[2];

    private final int[] largest = new int[2];

    /** Receives each new entry. */
    interface Mirror {
        /** Takes the arguments of {@link Tlb#set}. */
        void set(long tag, long addend, boolean isGlobal, int pageShift);
    }

    private final Mirror mirror;

    Tlb() {
        this((_, _, _, _) -> {});
    }

    Tlb(Mirror mirror) {
        this.mirror = mirror;
        Arrays.fill(pairs, INVALID);
        forgetLarge();
    }

    private void forgetLarge() {
        Arrays.fill(largeLow, Long.MAX_VALUE);
        Arrays.fill(largeHigh, Long.MIN_VALUE);
        Arrays.fill(largest, 0);
    }

    private void drop(int entry) {
        pairs[2 * entry] = INVALID;
    }

    /**
     * Fills a slot.
     *
     * @param x index of the tag
     * @param pageShift binary logarithm of the page's size
     */
    void set(int x, long tag, long addend, boolean isGlobal, int pageShift) {
        mirror.set(tag, addend, isGlobal, pageShift);
        pairs[x] = tag;
        pairs[x + 1] = addend;

        int e = x >> 1;
        global[e] = isGlobal;
        shift[e] = (byte) pageShift;
        (isGlobal ? globals : others).add(e);
        if (pageShift > SMALL_PAGE) {
            long low = tag >>> pageShift << pageShift;
            long high = low + (1L << pageShift) - 1;
            int half = (int) (tag >>> 63);
            largeLow[half] = Math.min(low, largeLow[half]);
            largeHigh[half] = Math.max(high, largeHigh[half]);
            largest[half] = Math.max(pageShift, largest[half]);
        }
    }

    /** Drops all. */
    void flush() {
        drop(globals, true);
        drop(others, false);
        forgetLarge();
    }

    /** Drops those that are not global. */
    void flushNonGlobal() {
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
        flushSlot(linear);
        int x = Mmu.slot(linear);
        int half = (int) (linear >>> 63);
        if (linear < largeLow[half] || linear > largeHigh[half]) {
            return;
        }
        int pieces = Math.min(ENTRIES, 1 << largest[half] - SMALL_PAGE);
        int first = x >> 1 & -pieces;
        for (int e = first; e < first + pieces; e++) {
            if ((pairs[2 * e] ^ linear) >>> shift[e] == 0) {
                drop(e);
            }
        }
    }

    /** Drops the 4 KiB at a linear address, even if they are a piece of a large page. */
    void flushSlot(long linear) {
        int x = Mmu.slot(linear);
        if (pairs[x] == (linear & Mmu.PAGE)) {
            drop(x >> 1);
        }
    }

    /** Whether the entry that an address has here is global. */
    boolean isGlobal(long linear) {
        return global[Mmu.slot(linear) >> 1];
    }

    /** Drops the entries that map to a page of RAM, given by its offset. */
    void flushTarget(long page) {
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
