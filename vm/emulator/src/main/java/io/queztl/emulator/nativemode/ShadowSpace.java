package io.queztl.emulator.nativemode;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.mmu.RemotePages;
import io.queztl.machine.memory.SecondStage;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the mappings of a sandboxed process in step with one address space of the guest.
 *
 * <p>The process is a TLB of one vCPU: it gets pages on demand, and may keep them until the guest
 * flushes them. A flush only marks what to compare with the guest's page tables before guest code
 * starts again, so pages that have not changed stay mapped.
 */
final class ShadowSpace implements SearchedPages.Mappings {
    /**
     * Beside the host's rights: the page would be executable but for {@link SensitiveInstructions}.
     */
    static final int SENSITIVE = 8;

    /** Beside the host's rights: one of the {@link PatchedPages} is mapped in place of the page. */
    private static final int PATCHED = 16;

    /**
     * Visits to a sensitive page after which it is patched. Most such code runs once, at a
     * program's start.
     */
    private static final int VISITS = 32;

    /** {@link #root} of a space that belongs to no address space. */
    static final long UNUSED = -1;

    /** A fault maps what is present of the aligned block of so many pages. */
    private static final int AROUND = 32;

    /** Hosts do not let processes map lower addresses. */
    private static final long LOWEST = 64 << 10;

    /** Bounds the heap that a guest can make a vCPU use: 4.6 KiB each. */
    private static final int MAX_TABLES = 8192;

    private static final int CHAINS = 256;
    private static final int HOST_RIGHTS = HostAbi.READ | HostAbi.WRITE | HostAbi.EXECUTE;

    final SandboxProcess process;

    /** Null unless the VM has several nodes. */
    final @Nullable HeldPages held;

    private final Cpu c;
    private final GuestTables guest;
    private final SecondStage stage;
    private final SensitiveInstructions sensitive;
    private final PatchedPages patched;
    private final SearchedPages searched;

    private final @Nullable ShadowTable[] chains = new ShadowTable[CHAINS];
    private final List<ShadowTable> tables = new ArrayList<>();
    private final List<ShadowTable> flushed = new ArrayList<>();
    private final WritablePages writable = new WritablePages();

    /** For {@link #watchTogether}. */
    private final long[] unwatched = new long[GuestTables.ENTRIES];

    /** The address of the guest's top-level page table. */
    long root = UNUSED;

    /** The PCID with which the guest has used it last. */
    int context;

    /** When it was used last, by a count of stretches. */
    long lastUse;

    /** The guest has flushed all of it. */
    boolean stale;

    /** A page of 1 GiB was mapped, whose flush concerns more than one table. */
    private boolean hasHugePage;

    /** The page that runs because of {@link SensitiveInstructions#areDoneAt}, or 0. */
    private long loaderAddress, loaderPhysical;

    ShadowSpace(Cpu c, SandboxProcess process, GuestTables guest, SensitiveInstructions sensitive) {
        this.c = c;
        this.process = process;
        this.guest = guest;
        this.sensitive = sensitive;
        stage = c.shared.memory.secondStage();
        held = c.remote instanceof RemotePages remote ? new HeldPages(remote) : null;
        patched = new PatchedPages(c, process, sensitive, this::unmapCopy);
        searched = new SearchedPages(c, this);
    }

    /** Unmaps everything, for another address space. */
    void clear() {
        Arrays.fill(chains, null);
        writable.clear();
        tables.clear();
        flushed.clear();
        patched.clear();
        if (held != null) {
            held.clear();
        }
        stale = false;
        hasHugePage = false;
        searched.clear();
        process.unmapAll();
        process.time.clear();
        process.eraseFrames();
    }

    // ---- flushes

    /** INVLPG. */
    void flushPage(long linear) {
        stale |= hasHugePage;
        ShadowTable t = stale ? null : find(linear);
        if (t != null && !t.flushed) {
            t.flushed = true;
            flushed.add(t);
        }
    }

    /** Writes to a guest-physical page must go through the interpreter from now on. */
    void flushWrites(long physical) {
        writable.becameCode(physical);
    }

    /**
     * Orders the changes that the flushes call for; the guest must be in this address space.
     *
     * @return false if no page is left, as when another process has got the same root
     */
    boolean synchronize() {
        patched.dropOutdated();
        boolean hadPages = !tables.isEmpty();
        List<ShadowTable> suspect = stale ? tables : flushed;
        boolean emptied = false;
        for (int n = 0; n < suspect.size(); n++) {
            ShadowTable t = suspect.get(n);
            compare(t);
            emptied |= t.count == 0;
        }
        if (stale) {
            process.eraseFrames();
            closeLoaderPage(); // A new program may have the same root, and the same page.
        }
        flushed.clear();
        stale = false;
        if (emptied) {
            dropEmptyTables();
        }
        if (held != null && held.hasLost()) {
            takeAgain(held.drainLost());
        }
        searched.withdrawWritten();
        if (writable.hasNewCode()) {
            protectCode();
        }
        return !hadPages || !tables.isEmpty();
    }

    /** Whether it must be synchronized again, because the vCPU has waited since. */
    boolean isOutdated() {
        return writable.hasNewCode() || searched.hasChanges() || held != null && held.hasLost();
    }

    private void takeAgain(LongPredicate lost) {
        for (ShadowTable t : tables) {
            for (int index = 0; index < GuestTables.ENTRIES; index++) {
                long page = t.pages[index];
                if (page != 0 && lost.test(stage.ramPage(page & GuestTables.ADDRESS))) {
                    update(t, index, page, HostAbi.READ);
                }
            }
        }
    }

    private void compare(ShadowTable t) {
        t.flushed = false;
        guest.seek(t.base);
        if (t.large != 0 && t.large == guest.large()) {
            return;
        }
        t.large = guest.large();
        long[] pages = t.pages;
        // One order unmaps a run of pages together with the holes between them.
        long unmappedUpTo = 0;
        for (int index = 0; index < pages.length; index++) {
            if (pages[index] == 0) {
                continue;
            }
            long now = guest.page(index);
            if (now == 0) {
                long from = unmappedUpTo == 0 ? t.address(index) : unmappedUpTo;
                unmappedUpTo = t.address(index + 1);
                process.unmap(from, unmappedUpTo - from);
                forget(t, index);
            } else {
                unmappedUpTo = 0;
                if (now != pages[index]) {
                    update(t, index, now, HostAbi.READ);
                }
            }
        }
    }

    private void protectCode() {
        if (writable.needsSearch) {
            writable.clear();
            for (ShadowTable t : tables) {
                for (int index = 0; index < GuestTables.ENTRIES; index++) {
                    protectIfCode(t, index);
                }
            }
        }
        for (long address : writable.newCode) {
            if (find(address) instanceof ShadowTable t) {
                protectIfCode(t, ShadowTable.index(address));
            }
        }
        writable.newCode.clear();
    }

    private void protectIfCode(ShadowTable t, int index) {
        if ((t.rights[index] & HostAbi.WRITE) == 0) {
            return;
        }
        if (stage.writeIsSlow(t.pages[index] & GuestTables.ADDRESS)) {
            t.rights[index] &= ~HostAbi.WRITE;
            process.protect(t.address(index), t.rights[index] & HOST_RIGHTS);
        } else {
            writable.add(t.address(index), t.pages[index]);
        }
    }

    // ---- faults

    /**
     * Orders the page at an address to be mapped, with its neighbours.
     *
     * @param access the right that guest code needs
     * @return the page's rights, or 0 if it cannot be mapped
     */
    int map(long linear, int access) {
        if (linear < LOWEST
                || linear >= StubLayout.END
                || linear >>> 30 == StubLayout.BASE >>> 30) {
            return 0;
        }
        guest.seek(linear);
        int wanted = ShadowTable.index(linear);
        long page = guest.page(wanted);
        if (page == 0) {
            return 0;
        }
        ShadowTable t = obtain(linear);
        if (t.pages[wanted] == page && access != HostAbi.WRITE) {
            if ((t.rights[wanted] & SENSITIVE) != 0 && access == HostAbi.EXECUTE) {
                return visit(t, linear);
            }
            if ((t.rights[wanted] & PATCHED) != 0) {
                return t.rights[wanted];
            }
        }
        t.large = guest.large();
        hasHugePage |= guest.isHuge();
        int length = t.large == 0 ? AROUND : GuestTables.ENTRIES;
        int first = wanted & -length;
        watchTogether(t, first, length);
        for (int index = first; index < first + length; index++) {
            long now = index == wanted ? page : guest.page(index);
            if (index == wanted) {
                update(t, index, now, access);
            } else if (now != t.pages[index]
                    && now != 0
                    && t.address(index) >= LOWEST
                    && t.address(index) < StubLayout.END) {
                update(t, index, now, HostAbi.READ);
            }
        }
        return t.rights[wanted];
    }

    /** Marks the pages of a block that are about to be searched as code, in one go. */
    private void watchTogether(ShadowTable t, int first, int length) {
        int count = 0;
        for (int index = first; index < first + length; index++) {
            long page = guest.page(index);
            long physical = page & GuestTables.ADDRESS;
            if (page != 0
                    && page != t.pages[index]
                    && (page & (GuestTables.NO_EXECUTE | GuestTables.DIRTY)) == 0
                    && stage.ramPage(physical) >= 0
                    && (stage.state(physical) & SecondStage.CODE) == 0) {
                unwatched[count++] = physical;
            }
        }
        if (count > 1) {
            c.shared.codeCache.watch(c, unwatched, count);
        }
    }

    private int visit(ShadowTable t, long linear) {
        int index = ShadowTable.index(linear);
        long address = t.address(index);
        long physical = t.pages[index] & GuestTables.ADDRESS;
        if (++t.visits[index] == VISITS && patched.add(address, physical)) {
            t.rights[index] = HostAbi.EXECUTE | PATCHED;
        } else if (!PatchedPages.FOR_ALL && sensitive.areDoneAt(linear, stage.ramPage(physical))) {
            closeLoaderPage();
            searched.watch(address, physical);
            loaderAddress = address;
            loaderPhysical = physical;
            t.rights[index] = HostAbi.READ | HostAbi.EXECUTE;
            process.protect(address, t.rights[index]);
        }
        return t.rights[index];
    }

    private void closeLoaderPage() {
        if (loaderAddress != 0) {
            withdraw(loaderAddress, loaderPhysical);
            loaderAddress = 0;
        }
    }

    /** Patches the page of an RDTSCP if that begins one of the {@link ClockCalls}. */
    void patchClock(long linear) {
        ShadowTable t = find(linear);
        int index = ShadowTable.index(linear);
        if (t == null || t.rights[index] != (HostAbi.READ | HostAbi.EXECUTE)) {
            return;
        }
        long physical = t.pages[index] & GuestTables.ADDRESS;
        if (patched.hasClockCall(physical, (int) (linear - t.address(index)))
                && patched.add(t.address(index), physical)) {
            t.rights[index] = HostAbi.EXECUTE | PATCHED;
        }
    }

    private void unmapCopy(long address) {
        ShadowTable t = find(address);
        int index = ShadowTable.index(address);
        if (t != null && (t.rights[index] & PATCHED) != 0) {
            process.unmap(address, StubLayout.PAGE);
            forget(t, index);
        }
    }

    /** Whether the sandbox has INT3 at an address in place of the guest's byte. */
    boolean hasTrap(long linear) {
        ShadowTable t = find(linear);
        return t != null
                && (t.rights[ShadowTable.index(linear)] & PATCHED) != 0
                && patched.traps(linear);
    }

    private void update(ShadowTable t, int index, long page, int access) {
        long address = t.address(index);
        long physical = page & GuestTables.ADDRESS;
        long ramOffset = stage.ramPage(physical);
        long before = t.pages[index];
        if (ramOffset < 0 || held != null && !held.take(ramOffset, false, address)) {
            if (before != 0) {
                process.unmap(address, StubLayout.PAGE);
                forget(t, index);
            }
            return;
        }
        int rights = rights(address, page, ramOffset, access);
        if (before == 0
                || (before & GuestTables.ADDRESS) != physical
                || (t.rights[index] & PATCHED) != 0) {
            process.map(address, ramOffset, rights & HOST_RIGHTS);
        } else if (((rights ^ t.rights[index]) & HOST_RIGHTS) != 0) {
            process.protect(address, rights & HOST_RIGHTS);
        }

        t.count += before == 0 ? 1 : 0;
        t.pages[index] = page;
        t.rights[index] = (byte) rights;
        t.visits[index] = 0;
    }

    private int rights(long address, long page, long ramOffset, int access) {
        boolean writes =
                (page & GuestTables.WRITABLE) != 0
                        && !stage.writeIsSlow(page & GuestTables.ADDRESS)
                        && (held == null || held.take(ramOffset, true, address));
        if (writes) {
            writable.add(address, page);
        }
        int rights = writes ? HostAbi.READ | HostAbi.WRITE : HostAbi.READ;
        if ((page & GuestTables.NO_EXECUTE) != 0) {
            return rights;
        }
        long physical = page & GuestTables.ADDRESS;
        if (access != HostAbi.EXECUTE
                && (page & GuestTables.DIRTY) != 0
                && (stage.state(physical) & SecondStage.CODE) == 0) {
            return rights; // data, or generated code, which is searched once it runs
        }
        searched.watch(address, physical);
        return HostAbi.READ | (sensitive.areIn(address, ramOffset) ? SENSITIVE : HostAbi.EXECUTE);
    }

    @Override
    public void withdraw(long address, long physical) {
        if (executes(address, physical) && find(address) instanceof ShadowTable t) {
            int index = ShadowTable.index(address);
            t.rights[index] &= ~HostAbi.EXECUTE;
            process.protect(address, t.rights[index] & HOST_RIGHTS);
        }
    }

    /** Whether an address has that page, with the right to execute it. */
    boolean executes(long address, long physical) {
        ShadowTable t = find(address);
        int index = ShadowTable.index(address);
        return t != null
                && (t.pages[index] & GuestTables.ADDRESS) == physical
                && (t.rights[index] & (HostAbi.EXECUTE | PATCHED)) == HostAbi.EXECUTE;
    }

    private static void forget(ShadowTable t, int index) {
        t.pages[index] = 0;
        t.rights[index] = 0;
        t.count--;
    }

    // ---- tables

    private static int chain(long linear) {
        return (int) (linear >>> 21 ^ linear >>> 29) & CHAINS - 1;
    }

    private @Nullable ShadowTable find(long linear) {
        ShadowTable t = chains[chain(linear)];
        while (t != null && t.base != (linear & -ShadowTable.BYTES)) {
            t = t.next;
        }
        return t;
    }

    private ShadowTable obtain(long linear) {
        ShadowTable t = find(linear);
        if (t == null) {
            if (tables.size() == MAX_TABLES) {
                clear();
            }
            t = new ShadowTable(linear & -ShadowTable.BYTES, chains[chain(linear)]);
            chains[chain(linear)] = t;
            tables.add(t);
        }
        return t;
    }

    private void dropEmptyTables() {
        tables.removeIf(t -> t.count == 0);
        Arrays.fill(chains, null);
        for (ShadowTable t : tables) {
            t.next = chains[chain(t.base)];
            chains[chain(t.base)] = t;
        }
    }
}
