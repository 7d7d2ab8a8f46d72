package io.queztl.emulator.machinecode;

import io.queztl.emulator.mmu.RawMemory;

/**
 * The TLB that machine code reads for one kind of access in one {@link Frame}: 4,096 pairs of a
 * page and the offset to add to its addresses. The MMU fills it together with its own TLB, and
 * machine code by {@link Refill}. It has a block of further data in the frame:
 *
 * <pre>
 *        0   what a refill requires of the page tables, and counters
 *     0x40   64 victims: the entries that were displaced last
 *    0x440   for each slot, in which of the next two lists it is
 *   0x1440   slots that have had a page that is not global since they were flushed
 *   0x3440   slots that have had a global page
 * </pre>
 *
 * <p>Two pages that a program uses all the time can have the same slot. Machine code then swaps the
 * entry and its victim.
 */
public final class HostTlb {
    static final int ENTRIES = 4096, VICTIM_COUNT = 64;

    /**
     * Offsets in the block. A refill requires that the AND of the entries, under {@code MASK},
     * equals {@code WANTED}, and that none has a bit of {@code FORBIDDEN}.
     */
    static final int MASK = 0,
            WANTED = 4,
            FORBIDDEN = 8,
            REFILLS = 16,
            HAS_VICTIMS = 24,
            COUNTS = 32;

    static final int VICTIMS = 0x40, LISTED = 0x440, LISTS = 0x1440, LIST_BYTES = 2 * ENTRIES;
    static final int BLOCK_BYTES = LISTS + 2 * LIST_BYTES;

    /** Numbers of the lists. */
    static final int LOCAL = 0, GLOBAL = 1;

    /**
     * Bits of page-table entries; {@link #UPPER_HALF} is a bit that a refill derives from the
     * address.
     */
    static final int PRESENT = 1,
            WRITABLE = 2,
            USER = 4,
            ACCESSED = 0x20,
            DIRTY = 0x40,
            IS_GLOBAL = 0x100,
            UPPER_HALF = 0x200;

    static final long KEYS = 15L << 59, NO_EXECUTE = 1L << 63;

    private static final int MAX_SEARCHED = 256;

    /** A tag that no address has. */
    private static final long NO_PAGE = 1;

    private static final RawMemory HOST = RawMemory.HOST;

    private final long table;
    private final long block;
    private final boolean hasVictims;

    /**
     * The MMU's TLB. It must not keep what this one drops: it would never fill the slot again, and
     * each access would leave machine code.
     */
    private long[] pairs = {};

    /** For memory that is all zero. */
    HostTlb(long table, long block, boolean hasVictims) {
        this.table = table;
        this.block = block;
        this.hasVictims = hasVictims;
        // A tag of 0 matches only in the first slot, and in the first victim, which these slots
        // share.
        for (int slot = 0; slot < ENTRIES; slot += VICTIM_COUNT) {
            drop(slot);
        }
        HOST.putLong(block + VICTIMS, NO_PAGE);
    }

    /** Sets what a refill requires. */
    void require(int set, int clear, long forbidden) {
        HOST.putInt(block + MASK, PRESENT | ACCESSED | set | clear);
        HOST.putInt(block + WANTED, PRESENT | ACCESSED | set);
        HOST.putLong(block + FORBIDDEN, forbidden);
    }

    /** Sets the MMU's TLB, whose tags are at even indexes; an odd tag means an empty slot. */
    public void follow(long[] ofMmu) {
        pairs = ofMmu;
    }

    /** How many entries machine code has made. */
    public long refills() {
        return HOST.getLong(block + REFILLS);
    }

    private static int slot(long linear) {
        return (int) (linear >>> 12) & ENTRIES - 1;
    }

    /** Makes an entry. */
    public void set(long page, long offset, boolean global) {
        int slot = slot(page);
        long entry = table + 16L * slot;
        if (hasVictims) {
            long victim = victim(slot);
            dropVictim(victim);
            if (HOST.getLong(entry) != page) {
                HOST.putLong(victim, HOST.getLong(entry));
                HOST.putLong(victim + 8, HOST.getLong(entry + 8));
                HOST.putInt(block + HAS_VICTIMS, 1);
            }
        }
        HOST.putLong(entry, page);
        HOST.putLong(entry + 8, offset);
        list(slot, global ? GLOBAL : LOCAL);
    }

    /** Notes that a page was fetched from that this TLB is not to have. */
    public void skip(long page) {
        list(slot(page), LOCAL);
    }

    private void list(int slot, int list) {
        byte lists = HOST.getByte(block + LISTED + slot);
        if ((lists & 1 << list) == 0) {
            HOST.putByte(block + LISTED + slot, (byte) (lists | 1 << list));
            int count = count(list);
            HOST.putShort(block + LISTS + list * LIST_BYTES + 2L * count, (short) slot);
            HOST.putInt(block + COUNTS + 4L * list, count + 1);
        }
    }

    private int count(int list) {
        return HOST.getInt(block + COUNTS + 4L * list);
    }

    private int listed(int list, int index) {
        return HOST.getShort(block + LISTS + list * LIST_BYTES + 2L * index);
    }

    /** False if the page at an address has certainly not been here since its last flush. */
    boolean mayHaveHad(long linear) {
        return HOST.getByte(block + LISTED + slot(linear)) != 0;
    }

    private long victim(int slot) {
        return block + VICTIMS + 16L * (slot % VICTIM_COUNT);
    }

    private void drop(int slot) {
        // A page that belongs in another slot, and in another victim.
        HOST.putLong(table + 16L * slot, (slot ^ 1L) << 12);
        if (pairs.length != 0) {
            pairs[2 * slot] = NO_PAGE;
        }
    }

    private void dropVictim(long victim) {
        long page = HOST.getLong(victim);
        if (pairs.length != 0 && pairs[2 * slot(page)] == page) {
            pairs[2 * slot(page)] = NO_PAGE;
        }
        HOST.putLong(victim, NO_PAGE);
    }

    private void dropVictims() {
        if (HOST.getInt(block + HAS_VICTIMS) != 0) {
            HOST.putInt(block + HAS_VICTIMS, 0);
            for (int slot = 0; slot < VICTIM_COUNT; slot++) {
                dropVictim(victim(slot));
            }
        }
    }

    /** Drops all entries. */
    public void flush() {
        flushNonGlobal();
        flush(GLOBAL);
    }

    /** Drops the entries that are not global, and maybe others. */
    public void flushNonGlobal() {
        dropVictims();
        flush(LOCAL);
    }

    private void flush(int list) {
        for (int n = count(list) - 1; n >= 0; n--) {
            int slot = listed(list, n);
            drop(slot);
            HOST.putByte(
                    block + LISTED + slot,
                    (byte) (HOST.getByte(block + LISTED + slot) & ~(1 << list)));
        }
        HOST.putInt(block + COUNTS + 4L * list, 0);
    }

    /** Drops the entry of a page of 4 KiB. */
    public void flushPage(long linear) {
        int slot = slot(linear);
        if (HOST.getLong(table + 16L * slot) == (linear & -4096L)) {
            drop(slot);
        }
        if (HOST.getLong(victim(slot)) == (linear & -4096L)) {
            dropVictim(victim(slot));
        }
    }

    /** Drops the entries that share a mark of {@link LargePages} with an address. */
    public void flushLarge(long linear) {
        dropVictims();
        int first = slot(linear) & -LargePages.PAGES;
        for (int slot = first; slot < first + LargePages.PAGES; slot++) {
            if (LargePages.shareMark(HOST.getLong(table + 16L * slot), linear)) {
                drop(slot);
            }
        }
    }

    /** Whether a {@link #flush} and its refills cost less than many a {@link #flushTarget}. */
    public boolean isSlowToSearch() {
        return count(LOCAL) + count(GLOBAL) > MAX_SEARCHED;
    }

    /** Drops the entries that lead to a page of the host. */
    public void flushTarget(long hostPage) {
        dropVictims();
        for (int list = LOCAL; list <= GLOBAL; list++) {
            for (int n = count(list) - 1; n >= 0; n--) {
                int slot = listed(list, n);
                if (HOST.getLong(table + 16L * slot) + HOST.getLong(table + 16L * slot + 8)
                        == hostPage) {
                    drop(slot);
                }
            }
        }
    }
}
