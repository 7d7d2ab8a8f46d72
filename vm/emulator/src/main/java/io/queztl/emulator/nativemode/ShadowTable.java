package io.queztl.emulator.nativemode;

import org.jspecify.annotations.Nullable;

/** What a sandboxed process has mapped of 2 MiB of the guest's addresses. */
final class ShadowTable {
    static final long BYTES = 2 << 20;

    /** The first address. */
    final long base;

    /** What {@link GuestTables#page} said of each page when it was mapped; 0 for the others. */
    final long[] pages = new long[GuestTables.ENTRIES];

    /** The rights of each mapped page in the sandbox, and {@link ShadowSpace#SENSITIVE}. */
    final byte[] rights = new byte[GuestTables.ENTRIES];

    /** How often guest code has entered each page that is {@link ShadowSpace#SENSITIVE}. */
    final byte[] visits = new byte[GuestTables.ENTRIES];

    /** How many pages are mapped. */
    int count;

    /** {@link GuestTables#large} if all of {@link #pages} follow from that, else 0. */
    long large;

    /** The guest has flushed one of its pages since they were last compared. */
    boolean flushed;

    /** The next in its chain of the hash table. */
    @Nullable ShadowTable next;

    ShadowTable(long base, @Nullable ShadowTable next) {
        this.base = base;
        this.next = next;
    }

    long address(int index) {
        return base + (long) index * StubLayout.PAGE;
    }

    static int index(long linear) {
        return (int) (linear >>> 12) & GuestTables.ENTRIES - 1;
    }
}
