package io.queztl.emulator.nativemode;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Knows which guest-physical pages a sandboxed process may write, so that they can be protected
 * when they become code. That is rare for most pages, and a filter tells when all mappings must be
 * searched. It is frequent for those of a JIT compiler, whose addresses are therefore known.
 */
final class WritablePages {
    private static final int FILTER_BITS = 1 << 18;

    /** Bounds the heap that a guest can make a vCPU use. */
    private static final int MAX_KNOWN = 1 << 14;

    /** Has the bit of each page that is not {@link #known}, and maybe others. */
    private final long[] filter = new long[FILTER_BITS / Long.SIZE];

    /** The address of a page by its physical address. */
    private final Map<Long, Long> known = new HashMap<>();

    /** The addresses of known pages that have become code. */
    final List<Long> newCode = new ArrayList<>();

    /** Any other page may have become code. */
    boolean needsSearch;

    void clear() {
        Arrays.fill(filter, 0);
        known.clear();
        newCode.clear();
        needsSearch = false;
    }

    /**
     * Notes a writable mapping.
     *
     * @param page as {@link GuestTables#page} returns it
     */
    void add(long address, long page) {
        long physical = page & GuestTables.ADDRESS;
        if ((page & GuestTables.NO_EXECUTE) != 0
                || known.size() == MAX_KNOWN
                || known.computeIfAbsent(physical, _ -> address) != address) {
            int bit = bit(physical);
            filter[bit / Long.SIZE] |= 1L << bit;
        }
    }

    /** A page has become code. */
    void becameCode(long physical) {
        int bit = bit(physical);
        needsSearch |= (filter[bit / Long.SIZE] >>> bit & 1) != 0;
        if (!known.isEmpty() && known.remove(physical) instanceof Long address) {
            newCode.add(address);
        }
    }

    /** Whether some may have to be protected. */
    boolean hasNewCode() {
        return needsSearch || !newCode.isEmpty();
    }

    private static int bit(long physical) {
        return (int) (physical >>> 12) & FILTER_BITS - 1;
    }
}
