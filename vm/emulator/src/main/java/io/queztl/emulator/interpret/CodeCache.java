package io.queztl.emulator.interpret;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.cpu.Shared;
import io.queztl.emulator.decode.Decoder;
import io.queztl.emulator.decode.Insn;
import io.queztl.emulator.instrumentation.InvalidationReason;
import io.queztl.emulator.machinecode.CodePageMap;
import io.queztl.emulator.machinecode.HostCode;
import io.queztl.emulator.machinecode.HostRegion;
import io.queztl.emulator.mmu.RemotePages;
import io.queztl.emulator.nativemode.SensitiveInstructions;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.memory.SecondStage;
import io.queztl.machine.node.PageAccess;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The decoded blocks of a VM, by guest-physical page. A page with blocks has {@link
 * SecondStage#CODE} set, so that every write to it passes through this cache: blocks that the write
 * overlaps are invalidated, and when none is left the page is plain again.
 *
 * <p>Marking a page stops all vCPUs ({@link io.queztl.emulator.cpu.ExclusiveSection}) so that none
 * keeps a write translation from before: no write can be missed. A write between the reading of a
 * page and the adding of the block shows in the page's generation; such a block runs once, as on a
 * CPU that had fetched it before the write, and is not cached.
 *
 * <p>Lock order: this (for trimming), a page, then the table of pages, or a block and then the
 * {@link HostCode}.
 */
public final class CodeCache {
    /** The most instructions cached in all pages; each takes about 100 bytes of heap. */
    private static final int MAX_KEPT = 1 << 21;

    /** Pages with blocks at most, so that a guest that jumps everywhere costs no more either. */
    private static final int MAX_PAGES = 1 << 17;

    /** Searches for the stored region of a page that keeps changing. */
    private static final int MAX_SEARCHES = 8;

    /**
     * A kernel's pages are marked in groups of so many bytes. A container's start runs a thousand
     * of them, and stopping the other vCPUs for each would take a sixth of its time. A page of data
     * among them loses its mark at the first write.
     */
    private static final long KERNEL_BATCH = 256 << 10;

    /** What one vCPU decodes with. */
    static final class Workspace {
        private static final int MAX_INSTRUCTIONS = 64;

        private final Decoder decoder;
        private final Insn[] insns = new Insn[MAX_INSTRUCTIONS];

        /** As many as a block can have, and an instruction's from the next page. */
        private final byte[] bytes = new byte[15 * MAX_INSTRUCTIONS + 16];

        Workspace(Decoder decoder) {
            this.decoder = decoder;
        }

        /** Makes a decoded instruction part of a block, at an offset from its start. */
        private static void place(Insn i, int at) {
            int length = i.end;
            i.offset = (short) at;
            i.end = (short) (at + length);
            if (i.base == Cpu.BLOCK_RIP) {
                i.displacement += i.end;
            }
            Executors.bind(i);
        }

        /** Decodes the block at an offset of a page, as far as it lies in that page. */
        Insn[] decodeWithin(byte[] page, int offset, int codeSize) {
            int count = 0;
            for (int at = 0; count < insns.length && offset + at < page.length; ) {
                Insn i = decoder.decode(page, offset + at, page.length, codeSize);
                if (i == null) {
                    break;
                }
                place(i, at);
                insns[count++] = i;
                at = i.end;
                if (i.row.end) {
                    break;
                }
            }
            return Arrays.copyOf(insns, count);
        }
    }

    private final Shared shared;
    private final CodePages pages = new CodePages();
    private final AtomicInteger kept = new AtomicInteger();

    /** After so many stores to a page that runs natively, it may have become data. */
    private static final int MAX_IGNORED_STORES = 64;

    /** How often translated code was invalidated. */
    private final AtomicInteger translated = new AtomicInteger();

    /** The pages for which a test from {@link #unchanged} has become false. */
    public final PageChanges nativeChanges = new PageChanges();

    /** Makes regions of blocks. */
    final HotBytecode hotBytecode;

    /** Makes machine code of the host of blocks, or null. */
    final @Nullable HotMachineCode hotMachineCode;

    /** Set while no vCPU runs, if the VM uses stored translations. */
    @Nullable StoredCode storedCode;

    /** Null unless host devices write the guest's memory. */
    private final @Nullable CodeCopies copies;

    /** For {@link Shared} only. */
    public CodeCache(Shared shared) {
        this.shared = shared;
        this.copies = shared.unseenWrites ? new CodeCopies(this, shared.memory) : null;
        this.hotBytecode = new HotBytecode(this, shared);
        HostCode code = shared.hostCode;
        this.hotMachineCode = code == null ? null : new HotMachineCode(this, shared, code);
        if (code == null) {
            // Hot code becomes bytecode, which C2 is for.
            JvmCompilers.all();
        }
    }

    /** Has guest memory tell of what makes decoded code stale. */
    public void watchMemory() {
        shared.memory.codeWatcher(p -> written(p, SecondStage.PAGE_SIZE));
        shared.memory.mappingWatcher(this::remapped);
        if (copies != null) {
            shared.memory.unseenWatcher(
                    () -> shared.exclusive.forEach(c -> c.attend(Cpu.ATTENTION_FETCHES)));
        }
    }

    /** Drops the blocks of a page that a host device has overwritten. */
    public void check(long physical) {
        if (copies != null && pages.find(physical) instanceof CodePage page) {
            copies.compare(page);
        }
    }

    /**
     * Drops the blocks of pages that have other memory behind them now, and has every vCPU drop its
     * translations: the one whose thread this is at once, the others when they next look up.
     */
    private void remapped(long physical, long bytes) {
        for (long page = physical; page < physical + bytes; page += SecondStage.PAGE_SIZE) {
            written(page, SecondStage.PAGE_SIZE);
        }
        shared.exclusive.forEach(c -> {
            if (c.thread == Thread.currentThread()) {
                c.mem.flushAll();
            } else {
                c.attend(Cpu.ATTENTION_MAPPING);
            }
        });
    }

    /**
     * Drops blocks that overlap a written range of guest-physical memory within one page.
     *
     * @return true if translated code was among them; vCPUs that run it are asked to leave
     */
    public boolean written(long physical, long bytes) {
        CodePage page = pages.find(physical);
        if (page == null) {
            if (!isWatched(physical)) {
                return false;
            }
            page = pages.obtain(physical, false); // It was marked along with a neighbour.
        }
        int before = translated.get();
        synchronized (page) {
            page.generation++;
            if (!keepsSearchValid(page, physical, bytes)) {
                stopNativeUse(page);
            }
            page.patched = true;
            page.sought = false;
            if (page.stored == null && !page.isEmpty() && page.isFree(physical, bytes)) {
                return false;
            }
            dropStored(page, InvalidationReason.WRITTEN);
            long end = physical + bytes;
            page.removeIf(b -> forget(b, dropIfWritten(b, physical, end)));
            page.tails.removeIf(b -> dropIfWritten(b, physical, end));
            page.markAgain();
            if (page.isEmpty()) {
                page.patched = false;
                page.searches = 0;
                page.copy = null;
                if (!page.runsNatively) {
                    unwatch(physical);
                }
            }
        }
        if (translated.get() == before) {
            return false;
        }
        shared.exclusive.forEach(c -> c.attend(Cpu.ATTENTION_CODE));
        return true;
    }

    /** Invalidates a block and counts if translated code went with it. */
    private void invalidate(Block b, InvalidationReason reason) {
        if (b.invalidate(shared.sight, reason)) {
            translated.incrementAndGet();
        }
    }

    private boolean forget(Block b, boolean dropped) {
        if (dropped) {
            kept.addAndGet(-b.decoded.length);
        }
        return dropped;
    }

    private boolean dropIfWritten(Block b, long start, long end) {
        boolean overlaps;
        if (b.secondPage < 0) {
            overlaps = b.physical() < end && start < b.physical() + b.bytes;
        } else {
            int first = SecondStage.PAGE_SIZE - ((int) b.physical() & 0xfff);
            overlaps =
                    b.physical() < end && start < b.physical() + first
                            || b.secondPage < end && start < b.secondPage + b.bytes - first;
        }
        if (overlaps) {
            invalidate(b, InvalidationReason.WRITTEN);
        }
        return overlaps || !b.valid;
    }

    /** Passes all cached blocks to an action, which must not change the cache. */
    void forEach(Consumer<Block> action) {
        for (CodePage page : pages.all()) {
            synchronized (page) {
                page.forEach(action);
            }
        }
    }

    /** Finds a block, or null. */
    @Nullable Block find(long key) {
        CodePage page = pages.find(key >>> 2);
        if (page == null) {
            return null;
        }
        synchronized (page) {
            Block b = page.find(key);
            return b != null && b.valid ? b : null;
        }
    }

    /**
     * Decodes the block at the CPU's RIP.
     *
     * @param physical where its first byte is
     * @param limit most instructions to take; with 1 the block is not cached
     */
    Block decode(Cpu c, Workspace workspace, long linear, long physical, int limit) {
        Decoder decoder = workspace.decoder;
        byte[] buffer = workspace.bytes;
        int codeSize = c.codeSize;
        boolean keep = limit > 1 && shared.memory.secondStage().ramPage(physical) >= 0;
        CodePage page = null;
        CodePage second = null;
        long generation = 0;
        long secondGeneration = 0;
        if (keep) {
            page = page(c, physical);
            generation = generation(page);
            watch(c, physical);
        }
        int first = SecondStage.PAGE_SIZE - ((int) physical & 0xfff);
        int available = Math.min(first, buffer.length - 16);
        read(c, physical, buffer, 0, available);
        Insn[] list = workspace.insns;
        int count = 0;
        int at = 0;
        long secondPage = -1;
        while (count < Math.min(limit, list.length)) {
            Insn i = decoder.decode(buffer, at, available, codeSize);
            if (i == null && count != 0) {
                break;
            }
            if (i == null && decoder.status() == Decoder.TRUNCATED) {
                // The first instruction crosses into the next page.
                secondPage = c.mem.fetch(linear + first & (c.mode64 ? -1 : 0xffff_ffffL)) & ~0xfffL;
                keep &= shared.memory.secondStage().ramPage(secondPage) >= 0;
                if (keep) {
                    second = page(c, secondPage);
                    secondGeneration = generation(second);
                    watch(c, secondPage);
                }
                read(c, secondPage, buffer, available, 15);
                i = decoder.decode(buffer, at, available + 15, codeSize);
            }
            if (i == null) {
                throw c.gp(0);
            }
            Workspace.place(i, at);
            list[count++] = i;
            at = i.end;
            if (i.row.end || at >= first) {
                break;
            }
        }
        if (keep && page != null && copies != null) {
            keep =
                    copies.matches(page, (int) physical & 0xfff, buffer, 0, Math.min(at, first))
                            && (second == null || copies.matches(second, 0, buffer, first, at));
        }
        long key = physical << 2 | Block.sizeCode(codeSize);
        Block b = new Block(key, Arrays.copyOf(list, count), at, secondPage);
        if (!keep || page == null || !add(b, page, generation, second, secondGeneration)) {
            b.valid = false; // run once
        } else {
            if (storedCode != null && codeSize == 8 && secondPage < 0) {
                useStored(c, storedCode, page, generation, b);
            }
            c.counters.decodedBlocks++;
            c.counters.decodedInstructions += b.decoded.length;
            c.counters.userDecoded += c.cpl == 3 ? b.decoded.length : 0;
        }
        return b;
    }

    /**
     * Gives a new block its entry in the page's stored region, which the page's first block looks
     * up.
     */
    private void useStored(Cpu c, StoredCode stored, CodePage page, long generation, Block b) {
        synchronized (page) {
            if (page.generation != generation || page.dropped) {
                return;
            }
            HostRegion region = page.stored;
            if ((region == null ? !page.sought : !region.valid()) && page.searches < MAX_SEARCHES) {
                page.sought = true;
                page.searches++;
                region = stored.find(c, page.physical);
                page.stored = region;
            }
            int part = region == null ? -1 : region.part((int) (b.physical() - page.physical));
            if (region != null && part >= 0) {
                b.host = new HostEntry(region, part);
            } else {
                page.grown = true;
                page.grownInUserMode = c.cpl == 3;
            }
        }
    }

    private void dropStored(CodePage page, InvalidationReason reason) {
        HostRegion region = page.stored;
        if (region != null) {
            page.stored = null;
            region.invalidate(shared.sight, reason);
            translated.incrementAndGet();
        }
    }

    /** The pages with blocks at this moment. */
    List<CodePage> pages() {
        return pages.all();
    }

    private void read(Cpu c, long physical, byte[] target, int start, int bytes) {
        long page = shared.memory.secondStage().ramPage(physical);
        if (page >= 0) {
            RemotePages remote = c.remote;
            if (remote != null) {
                remote.need(page, false, PageAccess.NO_ADDRESS);
            }
            MemorySegment.copy(
                    shared.memory.ram(),
                    GuestMemory.I8,
                    page + (physical & 0xfff),
                    target,
                    start,
                    bytes);
        } else {
            for (int k = 0; k < bytes; k++) {
                target[start + k] = (byte) c.readDevice(shared.mmio, physical + k, 1);
            }
        }
    }

    /**
     * Returns a test of whether a page of RAM has not been written since this call. The first write
     * ends the stretches of native mode, and is noted in {@link #nativeChanges}.
     *
     * @param exact false to ignore stores that cannot have made one of the {@link
     *     SensitiveInstructions}
     */
    public BooleanSupplier unchanged(Cpu c, long physical, boolean exact) {
        CodePage page = page(c, physical);
        long ends;
        synchronized (page) {
            ends = page.nativeEnds;
            if (exact || !page.runsNatively) {
                page.ignorableStores = exact ? 0 : MAX_IGNORED_STORES;
            }
            page.runsNatively = true;
        }
        watch(c, physical);
        return () -> !page.dropped && page.nativeEnds == ends;
    }

    /** Whether a store that has been made may go unnoticed by native mode. */
    private boolean keepsSearchValid(CodePage page, long physical, long bytes) {
        if (!page.runsNatively || page.ignorableStores == 0 || bytes > Long.BYTES) {
            return false;
        }
        page.ignorableStores--;
        long ramOffset = shared.memory.secondStage().ramPage(physical);
        return ramOffset >= 0
                && !SensitiveInstructions.mayDependOn(
                        shared.memory.ram().address() + ramOffset,
                        (int) physical & 0xfff,
                        (int) bytes);
    }

    /** Prepares {@link #unchanged} for several pages, which then stops the vCPUs only once. */
    public void watch(Cpu c, long[] physical, int count) {
        shared.exclusive.begin(c);
        try {
            for (int n = 0; n < count; n++) {
                watch(c, physical[n]);
            }
        } finally {
            shared.exclusive.end(c);
        }
    }

    private void stopNativeUse(CodePage page) {
        if (page.runsNatively) {
            page.runsNatively = false;
            page.nativeEnds++;
            nativeChanges.add(page.physical);
            shared.exclusive.forEach(c -> c.attend(Cpu.ATTENTION_CODE));
        }
    }

    /** Makes writes to a page come by here from now on. */
    private void watch(Cpu c, long physical) {
        if (isWatched(physical)) {
            return;
        }
        shared.exclusive.begin(c);
        try {
            mark(physical);
            if (c.rip < 0 && shared.topology.cpus() > 1 && copies == null && c.remote == null) {
                watchNeighbours(physical & -KERNEL_BATCH);
            } else {
                shared.exclusive.forEach(cpu -> cpu.mem.flushWrites(physical & ~0xfffL));
            }
        } finally {
            shared.exclusive.end(c);
        }
    }

    private void watchNeighbours(long first) {
        for (long page = first; page < first + KERNEL_BATCH; page += SecondStage.PAGE_SIZE) {
            if (shared.memory.isRam(page, SecondStage.PAGE_SIZE)) {
                mark(page);
            }
        }
        shared.exclusive.forEach(cpu -> cpu.mem.flushWrites(first, KERNEL_BATCH));
    }

    private boolean isWatched(long physical) {
        return (shared.memory.secondStage().state(physical) & SecondStage.CODE) != 0;
    }

    private void mark(long physical) {
        shared.memory.secondStage().set(physical, SecondStage.CODE);
        tellMachineCode(physical, true);
    }

    private void unwatch(long physical) {
        tellMachineCode(physical, false);
        shared.memory.secondStage().clear(physical, SecondStage.CODE);
    }

    private void tellMachineCode(long physical, boolean code) {
        CodePageMap map = shared.codePages;
        if (map != null) {
            map.mark(physical, code);
        }
    }

    private CodePage page(Cpu c, long physical) {
        if (kept.get() > MAX_KEPT || pages.size() > MAX_PAGES) {
            trim();
        }
        return pages.obtain(physical, c.cpl == 3);
    }

    private static long generation(CodePage page) {
        synchronized (page) {
            return page.generation;
        }
    }

    private synchronized void trim() {
        if (kept.get() <= MAX_KEPT && pages.size() <= MAX_PAGES) {
            return; // another vCPU was first
        }
        dropCold();
        // Programs come and go, but the kernel's oldest code is also its hottest.
        List<CodePage> all = pages.all();
        all.sort(Comparator.comparingLong(page -> page.rank));
        for (CodePage page : all) {
            if (kept.get() <= MAX_KEPT / 2 && pages.size() <= MAX_PAGES / 2) {
                break;
            }
            drop(page);
        }
    }

    /** Drops everything, because the CPU has other features now. */
    synchronized void dropAll() {
        storedCode = null;
        dropPages();
    }

    synchronized void dropPages() {
        pages.all().forEach(this::drop);
    }

    private void drop(CodePage page) {
        synchronized (page) {
            page.dropped = true;
            stopNativeUse(page);
            dropStored(page, InvalidationReason.TRIMMED);
            page.forEach(b -> invalidate(b, InvalidationReason.TRIMMED));
            page.removeIf(b -> forget(b, true));
            page.tails.forEach(b -> invalidate(b, InvalidationReason.TRIMMED));
            page.tails.clear();
            unwatch(page.physical);
            pages.remove(page);
        }
    }

    /**
     * Drops the blocks that are not part of any translated code. A boot leaves tens of thousands of
     * them; one that is reached later is decoded again. Any thread may call.
     */
    public void dropCold() {
        for (CodePage page : pages.all()) {
            synchronized (page) {
                page.removeIf(b -> forget(b, b.dropIfCold()));
                page.tails.removeIf(b -> !b.valid);
                page.markAgain();
            }
        }
        for (CodePage page : pages.all()) {
            synchronized (page) {
                page.tails.removeIf(b -> !b.valid);
                page.forEach(Block::forgetDead);
            }
        }
    }

    /**
     * Keeps a block, in place of one that another vCPU made meanwhile.
     *
     * @return false if one of its pages was written since its generation was asked for
     */
    private boolean add(
            Block b,
            CodePage page,
            long generation,
            @Nullable CodePage second,
            long secondGeneration) {
        // The tail first: once it is there, a write to either page finds the block.
        if (second != null) {
            synchronized (second) {
                if (second.dropped || second.generation != secondGeneration) {
                    return false;
                }
                second.tails.removeIf(old -> !old.valid);
                second.tails.add(b);
                second.markTail(b);
            }
        }
        synchronized (page) {
            if (page.dropped || page.generation != generation || !b.valid) {
                return false;
            }
            Block old = page.put(b);
            if (old != null && forget(old, true)) {
                invalidate(old, InvalidationReason.REPLACED);
            }
            kept.addAndGet(b.decoded.length);
            return true;
        }
    }
}
