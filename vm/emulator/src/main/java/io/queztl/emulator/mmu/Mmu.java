package io.queztl.emulator.mmu;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.cpu.Flags;
import io.queztl.emulator.cpu.GuestException;
import io.queztl.emulator.instrumentation.UserMode;
import io.queztl.emulator.machinecode.Frame;
import io.queztl.emulator.nativemode.NativeCpu;
import io.queztl.emulator.ops.DebugRegisters;
import io.queztl.emulator.svm.GuestMode;
import io.queztl.machine.memory.SecondStage;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Guest-linear memory of one vCPU: a software TLB over guest page tables × the second stage.
 *
 * <p>A TLB is a {@code long[]} of (tag, addend) pairs, indexed by the page number. The tag is the
 * page's linear address; the addend turns a linear address into an offset in the RAM segment. One
 * compare of {@code (va + size - 1) & ~0xfff} with the tag covers page, right and page crossing: an
 * access that crosses has the tag of the next page. What needs care on writes (code pages, ROM) or
 * has no RAM behind it (MMIO) never gets an entry and takes the slow path. Under dirty logging the
 * first write to a page is noted, when its entry is made; all entries go when notes are gathered.
 *
 * <p>There is a TLB pair for each context in which rights differ: user, supervisor, and supervisor
 * with user pages shut off by SMAP. With several vCPUs, loads acquire and stores release, which
 * together with locked instructions being CAS gives x86-TSO; the fences cost nothing on x86 hosts.
 */
public final class Mmu {
    /** Mask of a page's address. */
    public static final long PAGE = ~0xfffL;

    private static final long CR0_AM = 1 << 18,
            CR4_PGE = 1 << 7,
            CR4_LA57 = 1 << 12,
            CR4_PCIDE = 1 << 17;
    private static final long EFER_LMA_NXE = 3 << 10;
    private static final int KEY_SHIFT = 59;

    /** The bits of key 0 in PKRU; machine code makes translations with that key by itself. */
    private static final int FIRST_KEY = 3;

    private static final VarHandle LONGS =
            ValueLayout.JAVA_LONG.withOrder(ByteOrder.LITTLE_ENDIAN).varHandle();
    private static final VarHandle INTS =
            ValueLayout.JAVA_INT.withOrder(ByteOrder.LITTLE_ENDIAN).varHandle();

    private final Cpu c;
    private final boolean smp;
    private final PageWalker walker;
    private final DeviceAccess devices;
    private final SecondStage stage;

    /** All guest RAM, by RAM offset. */
    public final MemorySegment ram;

    /** What the CPU itself reads and writes. */
    public final SystemAccess system;

    /** Where RAM begins in the host's memory. */
    final long host;

    /** No offset that was cut by it leads out of guest RAM and what is reserved behind it. */
    final long mask;

    private final Translations own;

    /** Those of the guests that a hypervisor in the guest has, if there is one. */
    private volatile @Nullable Translations inner;

    /** One of the two: that of the world which runs. */
    Translations now;

    /** The TLB of reads in the present context: (tag, addend) pairs. */
    public long[] readTlb;

    /** The TLB of writes in the present context. */
    public long[] writeTlb;

    int context = Translations.SUPERVISOR;

    /** The TLB of instruction fetches at the current privilege: (tag, addend) pairs. */
    public long[] fetchTlb;

    /** Changes whenever a linear address may mean another physical one, or rights changed. */
    public int fetchGeneration;

    /** Changes whenever pages may have left for another node; see {@link RemotePages}. */
    public int suspensions;

    /** Where stores are written down before they are made, or null. */
    public @Nullable Journal journal;

    /** Leads on from what the guest of a hypervisor takes for physical addresses, or null. */
    @Nullable NestedPages nested;

    private @Nullable NestedPages lastNested;

    /** Set when the last #GP(0) came from a non-canonical address: #SS(0) for stack accesses. */
    public boolean nonCanonical;

    /** The bits of PKRU that cached translations may rely on. */
    private int keysInUse = FIRST_KEY;

    /** For {@link Cpu} only. */
    public Mmu(Cpu c) {
        this.c = c;
        this.smp = c.shared.smp;
        this.walker = new PageWalker(c);
        this.devices = new DeviceAccess(c);
        this.system = new SystemAccess(c, this);
        this.stage = c.shared.memory.secondStage();
        this.ram = c.shared.memory.ram();
        this.host = ram.address();
        this.mask = c.shared.memory.offsetMask();
        own = new Translations(c.shared);
        now = own;
        fetchTlb = own.fetches[1].pairs;
        readTlb = own.reads[context].pairs;
        writeTlb = own.writes[context].pairs;
    }

    /** What machine code of the host needs in the present context, or null if it cannot run. */
    public @Nullable Frame frame() {
        GuestMode guest = c.guest;
        return guest == null || guest.allowsMachineCode() ? now.frames[context] : null;
    }

    /**
     * The pages that a hypervisor has for its guest.
     *
     * @param keeps whether what was found there before is still right
     */
    public NestedPages nestedPages(NestedPages.Tables tables, boolean keeps) {
        NestedPages before = lastNested;
        if (before == null || !keeps || !before.tables().equals(tables)) {
            before = new NestedPages(c, tables);
            lastNested = before;
        }
        return before;
    }

    /**
     * Enters a nested guest. The caller selects the context.
     *
     * @param pages its nested pages, or null if it uses ours
     * @param fresh whether translations cached for an earlier nested guest are invalid
     */
    public void enterGuest(@Nullable NestedPages pages, boolean fresh) {
        Translations there = inner;
        if (there == null) {
            there = new Translations(c.shared);
            inner = there;
        } else if (fresh) {
            there.flush();
        }
        now = there;
        nested = pages;
    }

    /** The guest itself runs again. */
    public void leaveGuest() {
        now = own;
        nested = null;
    }

    /**
     * Whether machine code may walk the page tables itself: they have 4 levels, and nothing
     * watches.
     */
    public boolean walksPlainly() {
        return (c.efer & EFER_LMA_NXE) == EFER_LMA_NXE
                && (c.cr4 & (CR4_LA57 | CR4_PGE)) == CR4_PGE
                && (c.pkru & 3) == 0
                && now == own
                && journal == null
                && !stage.hasAbsentPages()
                && c.remote == null
                && !countsPages();
    }

    private boolean countsPages() {
        UserMode counted = c.userMode;
        return counted != null && counted.samples();
    }

    /**
     * Returns how many entries machine code has made itself: for reads, for writes and for fetches.
     */
    public long[] refills() {
        return own.refills();
    }

    /** Has the host keep the tables of machine code in huge pages. */
    public void useHugePages() {
        own.useHugePages();
    }

    /** Whether guest-physical addresses are not ours. */
    public boolean isNested() {
        return nested != null;
    }

    private void eachWorld(Consumer<Translations> action) {
        action.accept(own);
        Translations there = inner;
        if (there != null) {
            action.accept(there);
        }
    }

    /** Forgets all machine code of the host. */
    public void forgetHostCode() {
        eachWorld(Translations::forgetHostCode);
    }

    /** Makes machine code of the host leave soon; any thread. */
    public void attend() {
        own.attend();
        Translations there = inner;
        if (there != null) {
            there.attend();
        }
    }

    /** Whether the page that was fetched from last at an address is global. */
    public boolean isGlobal(long linear) {
        return now.fetches[c.cpl == 3 ? 0 : 1].isGlobal(linear);
    }

    // ---- contexts and flushing

    /** Picks the TLBs that fit CPL, CR4.SMAP and RFLAGS.AC. */
    public void updateContext() {
        boolean smap = (c.cr4 & 1 << 21) != 0 && (c.systemFlags & Flags.AC) == 0;
        boolean aligned = (c.systemFlags & Flags.AC) != 0 && (c.cr0 & CR0_AM) != 0;
        int next =
                c.cpl == 3
                        ? aligned ? Translations.USER_ALIGNED : Translations.USER
                        : smap ? Translations.SUPERVISOR_SMAP : Translations.SUPERVISOR;
        fetchGeneration++;
        context = next;
        readTlb = now.reads[next].pairs;
        writeTlb = now.writes[next].pairs;
        fetchTlb = now.fetches[c.cpl == 3 ? 0 : 1].pairs;
    }

    /** Drops all translations, global ones too, and those of guests of the guest. */
    public void flushAll() {
        changes();
        eachWorld(Translations::flush);
        NativeCpu natively = c.nativeCpu;
        if (natively != null) {
            natively.flush();
        }
    }

    /** Returns the two bits of PKRU for a page-table entry, which a TLB may rely on from now on. */
    public int keyRights(long entry) {
        int shift = 2 * (int) (entry >>> KEY_SHIFT & 15);
        keysInUse |= 3 << shift;
        return c.pkru >>> shift & 3;
    }

    /** Sets PKRU. Linux does so twice for each signal, mostly for keys that no page has. */
    public void setKeyRights(int pkru) {
        int revoked = pkru & ~c.pkru;
        c.pkru = pkru;
        if ((revoked & keysInUse) != 0) {
            keysInUse = FIRST_KEY;
            flushAll();
        }
    }

    /** Takes the pages with breakpoints and watchpoints out of the TLBs, and keeps them out. */
    public void debuggedPagesChanged() {
        flushAll();
        if (own.frames[Translations.USER] instanceof Frame frame) {
            frame.allowRefills();
            DebugRegisters.forEachPage(c, frame::forbidRefill);
        }
    }

    /** Drops all translations that are not global. */
    public void flushNonGlobal() {
        changes();
        now.flushNonGlobal();
        NativeCpu natively = c.nativeCpu;
        if (natively != null) {
            natively.flush();
        }
    }

    /** The process-context identifier; 0 unless CR4.PCIDE is set. */
    public int pcid() {
        return (c.cr4 & CR4_PCIDE) == 0 ? 0 : (int) c.cr3 & 0xfff;
    }

    /**
     * To be called after MOV to CR3. The TLBs here hold one address space only.
     *
     * @param keeps whether the translations of the new PCID stay valid
     */
    public void addressSpaceChanged(boolean keeps) {
        changes();
        now.flushNonGlobal();
        NativeCpu natively = c.nativeCpu;
        if (natively != null) {
            natively.addressSpaceChanged(keeps);
        }
    }

    /** Drops the translations of a PCID that are not global. */
    public void flushContext(int pcid) {
        if (pcid == pcid()) {
            changes();
            now.flushNonGlobal();
        }
        NativeCpu natively = c.nativeCpu;
        if (natively != null) {
            natively.flush(pcid);
        }
    }

    /** Drops the translation of one page (INVLPG). */
    public void flushPage(long linear) {
        flushPage(pcid(), linear);
    }

    /** Drops the translation of one page for a PCID. */
    public void flushPage(int pcid, long linear) {
        changes();
        now.flushPage(linear);
        NativeCpu natively = c.nativeCpu;
        if (natively != null) {
            natively.flushPage(pcid, linear);
        }
    }

    private void changes() {
        fetchGeneration++;
        if (c.depth > 0) {
            // Translated callers must not continue until the new mapping has been checked.
            c.attend(Cpu.ATTENTION_CODE);
        }
    }

    /** Drops the translations of fetches, so that each page is checked before it runs again. */
    public void flushFetches() {
        changes();
        eachWorld(Translations::flushFetches);
    }

    /** Drops write translations, so that the first write to each page is noted again. */
    public void flushWrites() {
        eachWorld(Translations::flushWrites);
    }

    /** Drops the write translations that map to one guest-physical page. */
    public void flushWrites(long physicalPage) {
        long page = stage.ramPage(physicalPage);
        eachWorld(t -> t.flushWritesToCode(page));
        NativeCpu natively = c.nativeCpu;
        if (natively != null) {
            natively.flushWrites(physicalPage);
        }
    }

    /** Drops at least the write translations that map to a range of guest-physical pages. */
    public void flushWrites(long firstPage, long bytes) {
        flushWrites();
        NativeCpu natively = c.nativeCpu;
        for (long at = 0; natively != null && at < bytes; at += SecondStage.PAGE_SIZE) {
            natively.flushWrites(firstPage + at);
        }
    }

    // ---- loads

    /** Index of an address's slot in a TLB. */
    public static int slot(long va) {
        return (int) (va >>> 11) & 2 * Tlb.ENTRIES - 2;
    }

    /** Behind each load. */
    void acquire() {
        if (smp) {
            VarHandle.acquireFence();
        }
    }

    /** Before each store. */
    void release() {
        if (smp) {
            VarHandle.releaseFence();
        }
    }

    /** Reads one byte, zero-extended. */
    public long load8(long va) {
        long[] t = readTlb;
        int x = slot(va);
        if (t[x] == (va & PAGE)) {
            long v = RawMemory.HOST.getByte(host + (va + t[x + 1] & mask)) & 0xff;
            acquire();
            return v;
        }
        return loadSlow(va, 1, context);
    }

    /** Reads two bytes, zero-extended. */
    public long load16(long va) {
        long[] t = readTlb;
        int x = slot(va);
        if (t[x] == (va + 1 & PAGE)) {
            long v = RawMemory.HOST.getShort(host + (va + t[x + 1] & mask)) & 0xffff;
            acquire();
            return v;
        }
        return loadSlow(va, 2, context);
    }

    /** Reads four bytes, zero-extended. */
    public long load32(long va) {
        long[] t = readTlb;
        int x = slot(va);
        if (t[x] == (va + 3 & PAGE)) {
            long v = RawMemory.HOST.getInt(host + (va + t[x + 1] & mask)) & 0xffff_ffffL;
            acquire();
            return v;
        }
        return loadSlow(va, 4, context);
    }

    /** Reads eight bytes. */
    public long load64(long va) {
        long[] t = readTlb;
        int x = slot(va);
        if (t[x] == (va + 7 & PAGE)) {
            long v = RawMemory.HOST.getLong(host + (va + t[x + 1] & mask));
            acquire();
            return v;
        }
        return loadSlow(va, 8, context);
    }

    /** Reads {@code size} (1, 2, 4, 8) bytes, zero-extended. */
    public long load(long va, int size) {
        return switch (size) {
            case 8 -> load64(va);
            case 4 -> load32(va);
            case 2 -> load16(va);
            default -> load8(va);
        };
    }

    // ---- stores

    /** Writes one byte. True means, as for all stores, that decoded code was overwritten. */
    public boolean store8(long va, long value) {
        long[] t = writeTlb;
        int x = slot(va);
        if (t[x] == (va & PAGE)) {
            release();
            RawMemory.HOST.putByte(host + (va + t[x + 1] & mask), (byte) value);
            return false;
        }
        return storeSlow(va, 1, value, context);
    }

    /** Writes two bytes. */
    public boolean store16(long va, long value) {
        long[] t = writeTlb;
        int x = slot(va);
        if (t[x] == (va + 1 & PAGE)) {
            release();
            RawMemory.HOST.putShort(host + (va + t[x + 1] & mask), (short) value);
            return false;
        }
        return storeSlow(va, 2, value, context);
    }

    /** Writes four bytes. */
    public boolean store32(long va, long value) {
        long[] t = writeTlb;
        int x = slot(va);
        if (t[x] == (va + 3 & PAGE)) {
            release();
            RawMemory.HOST.putInt(host + (va + t[x + 1] & mask), (int) value);
            return false;
        }
        return storeSlow(va, 4, value, context);
    }

    /** Writes eight bytes. */
    public boolean store64(long va, long value) {
        long[] t = writeTlb;
        int x = slot(va);
        if (t[x] == (va + 7 & PAGE)) {
            release();
            RawMemory.HOST.putLong(host + (va + t[x + 1] & mask), value);
            return false;
        }
        return storeSlow(va, 8, value, context);
    }

    /** Writes the low {@code size} (1, 2, 4, 8) bytes of a value. */
    public boolean store(long va, int size, long value) {
        return switch (size) {
            case 8 -> store64(va, value);
            case 4 -> store32(va, value);
            case 2 -> store16(va, value);
            default -> store8(va, value);
        };
    }

    // ---- for hot translated code, which looks at the TLB itself

    /** Offset of the first element of an array of longs from the object, in bytes. */
    public static final int ARRAY = RawMemory.ARRAY;

    /** Of a linear address shifted right by 8: the offset of its TLB entry, in bytes. */
    public static final long ENTRY_MASK = Tlb.ENTRIES - 1 << 4;

    // ---- page tables

    /** An entry of page tables, as the guest knows where it is; -1 if there is no memory. */
    public long tableEntry(long physical) {
        NestedPages pages = nested;
        long address =
                pages == null ? physical : pages.translate(physical, PageWalker.READ, true, false);
        return c.shared.memory.isRam(address, 8) ? walker.entry(address) : -1;
    }

    /** Loads the page-directory-pointer entries of PAE paging, which the CPU keeps from then on. */
    public void latchPdptes(long cr3) {
        walker.latchPdptes(cr3);
    }

    // ---- checks and direct access

    /** Raises the fault that reading the range (at most a page) would raise. */
    public void checkRead(long va, int size) {
        check(va, size, PageWalker.READ, context);
    }

    /** Raises the fault that writing the range (at most a page) would raise. */
    public void checkWrite(long va, int size) {
        check(va, size, PageWalker.WRITE, context);
    }

    void check(long va, int size, int access, int k) {
        long[] t = (access == PageWalker.WRITE ? now.writes : now.reads)[k].pairs;
        long last = va + size - 1;
        if (t[slot(va)] == (last & PAGE)) {
            return;
        }
        fill(va, access, k);
        if (((va ^ last) & PAGE) != 0) {
            fill(wrap(va, size - 1) & PAGE, access, k);
        }
    }

    /**
     * Prepares a locked access within an exclusive section: in a distributed VM, the load and the
     * store that follow do not wait, so no other node can come between them.
     */
    public void own(long va, int size) {
        own(va, size, context);
    }

    void own(long va, int size, int k) {
        RemotePages remote = c.remote;
        if (remote == null) {
            return;
        }
        try {
            for (int attempt = 0, before = suspensions - 1; before != suspensions; attempt++) {
                before = suspensions;
                remote.insist(attempt);
                fill(va, PageWalker.WRITE, k);
                fill(wrap(va, size - 1), PageWalker.WRITE, k);
            }
        } finally {
            remote.insist(0);
        }
    }

    /**
     * Where a write of {@code size} bytes would go; raises its fault.
     *
     * @return the offset in {@link #ram}, or -1 if the write must go through {@code store}: MMIO,
     *     ROM, code pages, page crossings
     */
    public long writeOffset(long va, int size) {
        long[] t = writeTlb;
        int x = slot(va);
        long page = va + size - 1 & PAGE;
        if (t[x] == page) {
            return va + t[x + 1];
        }
        check(va, size, PageWalker.WRITE, context);
        return t[x] == page ? va + t[x + 1] : -1;
    }

    /**
     * Translates a write that {@link #writeOffset} refuses only because its page has decoded code.
     * After writing, the caller must notify the {@code CodeCache}.
     *
     * @return the guest-physical address, or -1
     */
    public long writeToCode(long va) {
        if (journal != null
                || context == Translations.USER_ALIGNED
                || DebugRegisters.watchesPage(c, va)) {
            return -1;
        }
        long physical = fill(va, PageWalker.WRITE, context);
        int state = stage.state(physical);
        return stage.ramPage(physical) >= 0 && (state & SecondStage.READ_ONLY) == 0 ? physical : -1;
    }

    /** The offset in {@link #ram} of a guest-physical address that is there. */
    public long ramOffset(long physical) {
        return stage.ramPage(physical) + (physical & ~PAGE);
    }

    /** As {@link #writeOffset}, for a read; -1 for MMIO and page crossings. */
    public long readOffset(long va, int size) {
        long[] t = readTlb;
        int x = slot(va);
        long page = va + size - 1 & PAGE;
        if (t[x] == page) {
            return va + t[x + 1];
        }
        check(va, size, PageWalker.READ, context);
        return t[x] == page ? va + t[x + 1] : -1;
    }

    /** As {@link #readOffset}; -1 too if the TLB does not know. */
    public long readOffsetQuietly(long va, int size) {
        long[] t = readTlb;
        int x = slot(va);
        return t[x] == (va + size - 1 & PAGE) ? va + t[x + 1] : -1;
    }

    /** Reads RAM by offset, zero-extended; in the order of loads as {@link #load}. */
    public long ramLoad(long offset, int size) {
        long v =
                switch (size) {
                    case 8 -> RawMemory.HOST.getLong(host + (offset & mask));
                    case 4 -> RawMemory.HOST.getInt(host + (offset & mask)) & 0xffff_ffffL;
                    case 2 -> RawMemory.HOST.getShort(host + (offset & mask)) & 0xffff;
                    default -> RawMemory.HOST.getByte(host + (offset & mask)) & 0xff;
                };
        if (smp) {
            VarHandle.acquireFence();
        }
        return v;
    }

    /**
     * Writes RAM by offset, in the order of stores as {@link #store}; only with an offset from
     * {@link #writeOffset}.
     */
    public void ramStore(long offset, int size, long value) {
        if (smp) {
            VarHandle.releaseFence();
        }
        switch (size) {
            case 8 -> RawMemory.HOST.putLong(host + (offset & mask), value);
            case 4 -> RawMemory.HOST.putInt(host + (offset & mask), (int) value);
            case 2 -> RawMemory.HOST.putShort(host + (offset & mask), (short) value);
            default -> RawMemory.HOST.putByte(host + (offset & mask), (byte) value);
        }
    }

    /** True if {@link #compareAndSet} can do this access: it lies in one aligned 8-byte word. */
    public static boolean atomic(long offset, int size) {
        return (offset & 7) + size <= 8;
    }

    /**
     * Atomic compare-and-set on RAM, for offsets that are {@link #atomic}.
     *
     * @return true if the location held {@code expected}
     */
    public boolean compareAndSet(long offset, int size, long expected, long update) {
        if (size == 8) {
            return LONGS.compareAndSet(ram, offset, expected, update);
        }
        if (size == 4 && (offset & 3) == 0) {
            return INTS.compareAndSet(ram, offset, (int) expected, (int) update);
        }
        long word = offset & ~7L;
        int shift = (int) (offset & 7) * 8;
        long mask = Flags.mask(size) << shift;
        while (true) {
            long old = (long) LONGS.getVolatile(ram, word);
            if (((old ^ expected << shift) & mask) != 0) {
                return false;
            }
            if (LONGS.compareAndSet(ram, word, old, old & ~mask | update << shift & mask)) {
                return true;
            }
        }
    }

    /** Translates without side effects; -1 if unmapped. For debuggers. */
    public long probe(long linear) {
        return walker.probe(linear);
    }

    // ---- slow paths

    private long wrap(long va, int delta) {
        long a = va + delta;
        return (c.efer & 1 << 10) != 0 ? a : a & 0xffff_ffffL;
    }

    private void canonical(long va) {
        if ((c.efer & 1 << 10) != 0) {
            int shift = (c.cr4 & 1 << 12) != 0 ? 7 : 16;
            if (va << shift >> shift != va) {
                nonCanonical = true;
                throw c.gp(0);
            }
        }
    }

    /** Walks, fills the TLB where that is allowed, and returns the physical address. */
    private long fill(long va, int access, int k) {
        canonical(va);
        c.counters.fills[access]++;
        touches(va);
        long physical =
                walker.walk(
                        va,
                        access,
                        k == Translations.USER || k == Translations.USER_ALIGNED,
                        k == Translations.SUPERVISOR_SMAP);
        long page = stage.ramPage(physical);
        RemotePages remote = c.remote;
        if (remote != null && page >= 0) {
            remote.need(page, access == PageWalker.WRITE, va & PAGE);
        }
        if (page >= 0 && access == PageWalker.WRITE && stage.dirtyLogging()) {
            stage.set(physical, SecondStage.TOUCHED);
        }
        if (page < 0 || k == Translations.USER_ALIGNED) {
            return physical;
        }
        if (DebugRegisters.mayTrap(c) && DebugRegisters.watchesPage(c, va)) {
            return physical;
        }
        long tag = va & PAGE;
        if (access == PageWalker.WRITE) {
            if (!stage.writeIsSlow(physical) && journal == null) {
                now.writes[k].set(slot(va), tag, page - tag, walker.global, walker.pageShift);
            }
        } else {
            now.reads[k].set(slot(va), tag, page - tag, walker.global, walker.pageShift);
        }
        return physical;
    }

    private void touches(long va) {
        UserMode counted = c.userMode;
        if (counted != null) {
            counted.touches(va & PAGE);
        }
    }

    private void checkAlignment(long va, int size) {
        if ((va & size - 1) != 0) {
            throw c.fault(17, 0);
        }
    }

    long loadSlow(long va, int size, int k) {
        if (k == Translations.USER_ALIGNED) {
            checkAlignment(va, size);
        }
        if (((va ^ va + size - 1) & PAGE) != 0) {
            fill(va, PageWalker.READ, k);
            fill(wrap(va, size - 1) & PAGE, PageWalker.READ, k);
            long value = 0;
            for (int b = 0; b < size; b++) {
                value |= loadSlow(wrap(va, b), 1, k) << b * 8;
            }
            return value;
        }
        long physical = fill(va, PageWalker.READ, k);
        if (DebugRegisters.mayTrap(c)) {
            DebugRegisters.data(c, va, size, false);
        }
        long page = stage.ramPage(physical);
        if (page >= 0) {
            return ramLoad(page + (physical & 0xfff), size);
        }
        return devices.read(physical, size);
    }

    boolean storeSlow(long va, int size, long value, int k) {
        if (k == Translations.USER_ALIGNED) {
            checkAlignment(va, size);
        }
        if (((va ^ va + size - 1) & PAGE) != 0) {
            fill(va, PageWalker.WRITE, k);
            fill(wrap(va, size - 1) & PAGE, PageWalker.WRITE, k);
            boolean code = false;
            for (int b = 0; b < size; b++) {
                code |= storeSlow(wrap(va, b), 1, value >>> b * 8 & 0xff, k);
            }
            return code;
        }
        long physical = fill(va, PageWalker.WRITE, k);
        if (DebugRegisters.mayTrap(c)) {
            DebugRegisters.data(c, va, size, true);
        }
        long page = stage.ramPage(physical);
        if (page >= 0) {
            int state = stage.state(physical);
            if ((state & SecondStage.READ_ONLY) != 0) {
                return false;
            }
            long offset = page + (physical & 0xfff);
            Journal j = journal;
            if (j != null) {
                j.write(physical, size, ramLoad(offset, size));
            }
            ramStore(offset, size, value);
            return (state & SecondStage.CODE) != 0 && c.shared.codeCache.written(physical, size);
        }
        devices.write(physical, size, value);
        return false;
    }

    // ---- instruction fetch

    /**
     * Translates an instruction address without a fault.
     *
     * @return the physical address, or -1 where {@link #fetch} would fault
     */
    public long fetchQuietly(long linear) {
        long[] t = fetchTlb;
        int x = slot(linear);
        return t[x] == (linear & PAGE) ? linear + t[x + 1] : fetchQuietlySlow(linear);
    }

    private long fetchQuietlySlow(long linear) {
        long cr2 = c.cr2;
        try {
            return fetch(linear);
        } catch (GuestException e) {
            c.cr2 = cr2;
            nonCanonical = false;
            return -1;
        }
    }

    /**
     * Translates an instruction address.
     *
     * @return the physical address
     */
    public long fetch(long linear) {
        int k = c.cpl == 3 ? 0 : 1;
        long[] t = now.fetches[k].pairs;
        int x = slot(linear);
        if (t[x] == (linear & PAGE)) {
            return linear + t[x + 1];
        }
        canonical(linear);
        c.counters.fetchFills++;
        touches(linear);
        long physical = walker.walk(linear, PageWalker.FETCH, k == 0, false);
        if (c.shared.unseenWrites) {
            c.shared.codeCache.check(physical);
        }
        if (DebugRegisters.breaksInPage(c, linear)) {
            return physical;
        }
        long tag = linear & PAGE;
        now.fetches[k].set(x, tag, (physical & PAGE) - tag, walker.global, walker.pageShift);
        return physical;
    }
}
