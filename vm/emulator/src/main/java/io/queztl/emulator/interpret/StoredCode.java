package io.queztl.emulator.interpret;

import io.queztl.emulator.bytecode.Part;
import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.cpu.Shared;
import io.queztl.emulator.decode.Decoder;
import io.queztl.emulator.decode.Insn;
import io.queztl.emulator.machinecode.ArchiveWriter;
import io.queztl.emulator.machinecode.HostCode;
import io.queztl.emulator.machinecode.HostRegion;
import io.queztl.emulator.machinecode.RegionArchive;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.memory.SecondStage;
import java.io.IOException;
import java.io.OutputStream;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Lets a VM's translations outlive its process: writes the decoded 64-bit code into a {@link
 * RegionArchive}, and gives a restored VM the regions of the pages that it runs.
 */
public final class StoredCode {
    private static final int PAGE = SecondStage.PAGE_SIZE;
    private static final int CODE_SIZE = 8;

    /** Blocks of one page at most; overlapping ones could make a region of any size. */
    private static final int MAX_INSTRUCTIONS = 3000;

    private final Shared shared;
    private final HostCode code;
    private final Cpu first;
    private volatile @Nullable RegionArchive archive;

    /** Pages of the kernel that were looked up in the archive, and those that were found. */
    private int sought, found; // guarded by this

    /**
     * @param first any vCPU of the VM
     */
    public StoredCode(Cpu first, HostCode code) {
        this.first = first;
        this.code = code;
        shared = first.shared;
    }

    /**
     * Names the archives that may suit the VM: those of the same features, whose kernel has the
     * same entry point. Linux patches most of its pages differently for one vCPU and for several.
     *
     * @return null if the VM has no 64-bit kernel, or not yet
     */
    public @Nullable String key() {
        long entry = first.msrs.lstar;
        return entry == 0
                ? null
                : "host %s\nguest %s\nentry %s%s\n"
                        .formatted(
                                HostCode.describeHost(),
                                first.cpuid.features(),
                                Long.toHexString(entry),
                                shared.smp ? " for several vCPUs" : "");
    }

    /** Uses an archive from now on; no vCPU may have run. */
    public void open(Path file) throws IOException {
        CodeCache.Workspace workspace =
                new CodeCache.Workspace(new Decoder(first.cpuid.features()));
        archive =
                RegionArchive.open(
                        file,
                        code,
                        (page, offset) -> {
                            synchronized (workspace) {
                                return workspace.decodeWithin(page, offset, CODE_SIZE);
                            }
                        });
        shared.codeCache.storedCode = this;
    }

    /**
     * Whether the open archive has lacked most of the kernel's pages, so that it is another
     * kernel's.
     */
    public synchronized boolean isUseless() {
        return found < sought / 4;
    }

    /** Returns the stored region for the present content of a page, or null. */
    @Nullable HostRegion find(Cpu c, long physical) {
        RegionArchive from = archive;
        HostRegion region = from == null ? null : from.find(read(physical), physical);
        if (c.cpl == 0) {
            synchronized (this) {
                sought++;
                found += region == null ? 0 : 1;
            }
        }
        if (region != null) {
            c.counters.storedRegions++;
        }
        return region;
    }

    private byte[] read(long physical) {
        byte[] page = new byte[PAGE];
        long offset = shared.memory.secondStage().ramPage(physical);
        if (offset >= 0) {
            MemorySegment.copy(shared.memory.ram(), GuestMemory.I8, offset, page, 0, PAGE);
        }
        return page;
    }

    /** Writes an archive. The guest may run meanwhile. */
    public void write(OutputStream out) throws IOException {
        CodeCache.Workspace workspace =
                new CodeCache.Workspace(new Decoder(first.cpuid.features()));
        ArchiveWriter writer = new ArchiveWriter(code, out);
        List<CodePage> pages = shared.codeCache.pages();
        pages.sort(
                Comparator.<CodePage, Boolean>comparing(CodePage::isOfUser)
                        .thenComparingLong(page -> page.rank));
        for (CodePage page : pages) {
            if (writer.isFull()) {
                break;
            }
            BitSet offsets = offsets(page);
            if (!offsets.isEmpty()) {
                // Only the offsets are taken over: a copy may be newer than the blocks.
                byte[] content = read(page.physical);
                writer.add(content, parts(workspace, content, offsets));
            }
        }
        writer.finish();
    }

    private static BitSet offsets(CodePage page) {
        BitSet offsets = new BitSet(PAGE);
        synchronized (page) {
            page.forEach(b -> {
                if ((b.key & 3) == Block.sizeCode(CODE_SIZE)) {
                    offsets.set((int) b.physical() & PAGE - 1);
                }
            });
        }
        return offsets;
    }

    private static List<Part> parts(CodeCache.Workspace workspace, byte[] content, BitSet offsets) {
        List<Part> parts = new ArrayList<>();
        int count = 0;
        for (int at = offsets.nextSetBit(0);
                at >= 0 && count < MAX_INSTRUCTIONS;
                at = offsets.nextSetBit(at + 1)) {
            Insn[] insns = workspace.decodeWithin(content, at, CODE_SIZE);
            if (insns.length != 0) {
                parts.add(new Part(at, insns, insns[insns.length - 1].end));
                count += insns.length;
            }
        }
        return parts;
    }
}
