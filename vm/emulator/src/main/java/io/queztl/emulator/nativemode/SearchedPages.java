package io.queztl.emulator.nativemode;

import io.queztl.emulator.cpu.Cpu;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;

/**
 * Notices writes to pages that were searched for {@link SensitiveInstructions} for one sandboxed
 * process: by any vCPU or device, and through any address.
 */
final class SearchedPages {
    /**
     * After so many writes, pages are no longer watched. JIT compilers generate their CPUID code
     * first, and patch the rest all the time.
     */
    private static final int MAX_REWRITES = 64;

    /** Bounds the heap that a guest can make a vCPU use. */
    private static final int MAX_PAGES = 1 << 14;

    /** The mappings of the sandboxed process. */
    interface Mappings {
        /** Whether an address has a page. */
        boolean has(long address, long physical);

        /** Takes the right to execute from a page. */
        void withdraw(long address);
    }

    private record Page(long address, long physical, BooleanSupplier isUnchanged) {}

    private final Cpu c;
    private final Mappings mappings;
    private final Map<Long, Page> byAddress = new HashMap<>();
    private final List<Page> rewrites = new ArrayList<>();
    private int changesSeen;

    SearchedPages(Cpu c, Mappings mappings) {
        this.c = c;
        this.mappings = mappings;
    }

    void clear() {
        byAddress.clear();
        rewrites.clear();
    }

    /**
     * Starts the count of writes anew once their pages are all unmapped. A forked process may have
     * got the root of one that ended on another vCPU, and must not inherit that count.
     */
    void forgetUnmapped() {
        for (int n = 0; n < rewrites.size(); n++) {
            Page page = rewrites.get(n);
            if (mappings.has(page.address, page.physical)) {
                return;
            }
        }
        rewrites.clear();
    }

    /** Whether further pages can be watched. */
    boolean isOpen() {
        return rewrites.size() < MAX_REWRITES && byAddress.size() < MAX_PAGES;
    }

    /**
     * Watches a page that is about to be searched. That stops all vCPUs, unless it has decoded
     * code.
     */
    void watch(long address, long physical) {
        byAddress.put(
                address, new Page(address, physical, c.shared.codeCache.unchanged(c, physical)));
    }

    /** Withdraws the pages that have been written. */
    void withdrawWritten() {
        int changes = c.shared.codeCache.nativeChanges();
        if (changes != changesSeen) {
            changesSeen = changes;
            byAddress.values().removeIf(this::withdrawIfWritten);
            if (rewrites.size() >= MAX_REWRITES) {
                byAddress.clear();
            }
        }
    }

    private boolean withdrawIfWritten(Page page) {
        boolean written = !page.isUnchanged.getAsBoolean();
        if (written && mappings.has(page.address, page.physical)) {
            mappings.withdraw(page.address);
            rewrites.add(page);
        }
        return written;
    }
}
