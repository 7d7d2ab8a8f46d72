package io.queztl.emulator.interpret;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.cpu.Shared;
import io.queztl.emulator.machinecode.HostCode;
import io.queztl.emulator.machinecode.HostRegion;
import io.queztl.emulator.machinecode.RegionArchive;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.memory.SecondStage;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.BitSet;
import org.jspecify.annotations.Nullable;

/**
 * Lets a VM's translations outlive its process: gives it the regions of a {@link RegionArchive} for
 * the pages that it runs, and adds the 64-bit code that was missing there.
 */
public final class StoredCode {
    private static final int PAGE = SecondStage.PAGE_SIZE;

    /** For the predictor: so many instructions are loaded in the time that one is decoded. */
    private static final int LOADS_PER_DECODING = 3;

    /** The loaded code that an idle VM may keep. */
    private static final int IDLE_BYTES = 12 << 20;

    private record Source(RegionArchive archive, RegionArchive.BlockDecoder decoder) {}

    private final Shared shared;
    private final HostCode code;

    private final NewCode collected;

    private volatile @Nullable Source source;

    /** For the pages that {@link #source} lacks. */
    private volatile @Nullable Source packaged;

    /**
     * @param first any vCPU of the VM
     */
    public StoredCode(Cpu first, HostCode code) {
        collected = new NewCode(() -> first.cpuid.features());
        this.code = code;
        shared = first.shared;
    }

    /**
     * Starts to note new code. The vCPUs must have their state, and must not be running.
     *
     * @return where {@link #collect} puts it
     */
    public NewCode start() {
        shared.codeCache.storedCode = this;
        return collected;
    }

    /** Uses an archive from now on, unless it has one. */
    public void open(Path folder, String key) throws IOException {
        if (source == null) {
            source = new Source(new RegionArchive(folder, key), collected.newDecoder());
        }
    }

    /** Whether it has a package's archive. */
    public boolean hasPackaged() {
        return packaged != null;
    }

    /** Also uses a package's archive from now on, and closes it with the other. */
    public void usePackaged(RegionArchive archive) {
        packaged = new Source(archive, collected.newDecoder());
    }

    /** Stops using them. */
    public void close() throws IOException {
        if (source instanceof Source from) {
            from.archive.close();
        }
        if (packaged instanceof Source from) {
            from.archive.close();
        }
    }

    /**
     * Drops the code of an idle VM that has loaded much. Most of that has run once or never, and
     * the rest is quickly loaded again.
     */
    public void release() throws InterruptedException {
        if (code.loadedBytes() > IDLE_BYTES
                && shared.codeCache.hotMachineCode instanceof HotMachineCode host) {
            host.release();
        }
    }

    /** Returns the stored region for the present content of a page, or null. */
    @Nullable HostRegion find(Cpu c, long physical) {
        if (source == null && packaged == null) {
            return null;
        }
        byte[] page = read(physical);
        HostRegion region = load(source, page, physical);
        if (region == null) {
            region = load(packaged, page, physical);
        }
        if (region != null) {
            c.counters.storedRegions++;
            c.counters.userDecoded += c.cpl == 3 ? region.size() / LOADS_PER_DECODING : 0;
        }
        return region;
    }

    private @Nullable HostRegion load(@Nullable Source from, byte[] page, long physical) {
        return from == null ? null : from.archive.load(page, physical, code, from.decoder);
    }

    private byte[] read(long physical) {
        byte[] page = new byte[PAGE];
        long offset = shared.memory.secondStage().ramPage(physical);
        if (offset >= 0) {
            MemorySegment.copy(shared.memory.ram(), GuestMemory.I8, offset, page, 0, PAGE);
        }
        return page;
    }

    /**
     * Copies the pages that have got new code since the last call. The guest may run meanwhile.
     *
     * @return how many blocks wait for their translation
     */
    public int collect() {
        int pages = collected.pages.size();
        for (CodePage page : shared.codeCache.pages()) {
            synchronized (page) {
                // Generated code differs in each run; a kernel patches itself in the same way.
                if (page.grown
                        && !(page.patched && page.grownInUserMode)
                        && pages++ < NewCode.MAX_PAGES) {
                    page.grown = false;
                    collect(page);
                }
            }
        }
        int blocks = 0;
        for (NewCode.Page each : collected.pages) {
            blocks += each.offsets().cardinality();
        }
        return blocks;
    }

    private void collect(CodePage page) {
        BitSet offsets = new BitSet(PAGE);
        BitSet hot = new BitSet(PAGE);
        HostRegion stored = page.stored;
        page.forEach(b -> {
            int offset = (int) b.physical() & PAGE - 1;
            if ((b.key & 3) == Block.sizeCode(NewCode.CODE_SIZE)
                    && b.secondPage < 0
                    && (stored == null || stored.part(offset) < 0)) {
                offsets.set(offset);
                hot.set(offset, b.host != null);
            }
        });
        if (!offsets.isEmpty()) {
            collected.pages.add(new NewCode.Page(read(page.physical), offsets, hot));
        }
    }

    /** Returns the machine code of the VM. */
    public HostCode hostCode() {
        return code;
    }
}
