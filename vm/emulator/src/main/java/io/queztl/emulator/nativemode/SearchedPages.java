package io.queztl.emulator.nativemode;

import io.queztl.emulator.cpu.Cpu;
import java.util.HashMap;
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

    /** Takes the right to execute from a page. */
    interface Withdrawal {
        /** Returns false if the address no longer has that page. */
        boolean withdraw(long address, long physical);
    }

    private record Page(long address, long physical, BooleanSupplier isUnchanged) {}

    private final Cpu c;
    private final Withdrawal withdrawal;
    private final Map<Long, Page> byAddress = new HashMap<>();
    private int rewrites;
    private int changesSeen;

    SearchedPages(Cpu c, Withdrawal withdrawal) {
        this.c = c;
        this.withdrawal = withdrawal;
    }

    void clear() {
        byAddress.clear();
        rewrites = 0;
    }

    /** Whether further pages can be watched. */
    boolean isOpen() {
        return rewrites < MAX_REWRITES && byAddress.size() < MAX_PAGES;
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
            if (rewrites >= MAX_REWRITES) {
                byAddress.clear();
            }
        }
    }

    private boolean withdrawIfWritten(Page page) {
        boolean written = !page.isUnchanged.getAsBoolean();
        if (written && withdrawal.withdraw(page.address, page.physical)) {
            rewrites++;
        }
        return written;
    }
}
