package io.queztl.emulator.nativemode;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.interpret.PageChanges;
import java.util.HashMap;
import java.util.Map;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Notices writes to pages that were searched for {@link SensitiveInstructions} for one sandboxed
 * process: by any vCPU or device, and through any address. No other page is executable there.
 */
final class SearchedPages {
    /** Bounds the heap that a guest can make a vCPU use. */
    private static final int MAX_PAGES = 1 << 14;

    /** The mappings of the sandboxed process. */
    interface Mappings {
        /** Takes the right to execute from an address, if it still has that page. */
        void withdraw(long address, long physical);
    }

    /** The addresses of a page; most have one. */
    private record Address(long value, @Nullable Address next) {}

    private record Page(long physical, Address addresses, BooleanSupplier isUnchanged) {}

    private final Cpu c;
    private final Mappings mappings;
    private final PageChanges changes;
    private final Map<Long, Page> byPhysical = new HashMap<>();
    private int addresses;
    private long changesSeen;

    SearchedPages(Cpu c, Mappings mappings) {
        this.c = c;
        this.mappings = mappings;
        changes = c.shared.codeCache.nativeChanges;
    }

    void clear() {
        byPhysical.clear();
        addresses = 0;
    }

    /**
     * Watches a page that is about to be searched. That stops all vCPUs, unless it has decoded code
     * or is watched already.
     */
    void watch(long address, long physical) {
        if (addresses >= MAX_PAGES) {
            byPhysical.values().forEach(this::withdraw);
            clear();
        }
        removeIfWritten(physical);
        Page known = byPhysical.get(physical);
        if (known == null) {
            BooleanSupplier isUnchanged = c.shared.codeCache.unchanged(c, physical, false);
            add(new Page(physical, new Address(address, null), isUnchanged));
        } else if (known.addresses.value != address) {
            add(new Page(physical, new Address(address, known.addresses), known.isUnchanged));
        }
    }

    private void add(Page page) {
        byPhysical.put(page.physical, page);
        addresses++;
    }

    /** Whether a page may have been written since {@link #withdrawWritten}. */
    boolean hasChanges() {
        return changes.count() != changesSeen;
    }

    /** Withdraws the pages that have been written. */
    void withdrawWritten() {
        long now = changes.count();
        if (now != changesSeen && !changes.forEachSince(changesSeen, this::removeIfWritten)) {
            byPhysical.values().removeIf(this::withdrawIfWritten);
        }
        changesSeen = now;
    }

    private void removeIfWritten(long physical) {
        if (byPhysical.get(physical) instanceof Page page && withdrawIfWritten(page)) {
            byPhysical.remove(physical);
        }
    }

    private boolean withdrawIfWritten(Page page) {
        boolean written = !page.isUnchanged.getAsBoolean();
        if (written) {
            withdraw(page);
        }
        return written;
    }

    private void withdraw(Page page) {
        for (Address each = page.addresses; each != null; each = each.next) {
            mappings.withdraw(each.value, page.physical);
            addresses--;
        }
    }
}
