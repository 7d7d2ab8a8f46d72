package io.queztl.emulator.machinecode;

import io.queztl.emulator.bytecode.Part;
import io.queztl.emulator.bytecode.RegionDump;
import io.queztl.emulator.instrumentation.Instrumentation;
import io.queztl.emulator.instrumentation.InvalidationReason;
import io.queztl.emulator.mmu.RawMemory;
import io.queztl.linux.LinuxException;
import io.queztl.linux.Mmap;
import io.queztl.linux.NativeCode;
import io.queztl.machine.cpu.Feature;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The machine code of a VM: one range of executable memory, at its start the {@link Routines}, then
 * regions one after the other. When it is full all of them go.
 *
 * <p>Regions are invalidated with the locks of their page and block held, so with this one's held
 * nothing is asked of the decoded code.
 */
public final class HostCode {
    /** Bytes for code unless the property says otherwise; the kernel provides what is used. */
    private static final int SIZE = 192 << 20;

    /** More than a region of as many instructions as there can be takes. */
    static final int RESERVE = 1 << 20;

    /**
     * Code behind so many bytes is in huge pages: python alone runs through more small ones than
     * the host's TLB holds. A VM that does little stays below, and pays for no page it leaves
     * empty.
     */
    private static final int SMALL = 4 << 20;

    private static final int HUGE_PAGE = 2 << 20;

    private static final Set<Feature> HOST = features();

    private final NativeCode memory;
    private final MemorySegment bytes;
    private final long address;
    private final RegionWriter writer;

    /** Regions by number. */
    private volatile @Nullable HostRegion[] regions = new HostRegion[1024];

    private int count;
    private int used;
    private int loaded;

    private final Routines routines;

    /** Where the first region is. */
    private final int start;

    private HostCode(NativeCode memory, boolean exactFlags) {
        this.memory = memory;
        bytes = memory.code();
        address = bytes.address();
        if (bytes.byteSize() > SMALL) {
            Mmap.preferHugePages(bytes.asSlice(SMALL));
        }
        Assembler a = new Assembler();
        routines = new Routines(a);
        put(a.finish(), a.length());
        start = used;
        writer = new RegionWriter(HOST, routines, exactFlags);
    }

    /**
     * Executable memory, or null where the host has another CPU or does not allow it.
     *
     * @param exactFlags see {@link RegionWriter}
     */
    public static @Nullable HostCode ifPossible(boolean exactFlags) {
        if (!hasInstructions()) {
            return null;
        }
        try {
            return new HostCode(
                    new NativeCode(Integer.getInteger("queztl.cpu.code", SIZE)), exactFlags);
        } catch (LinuxException e) {
            return null;
        }
    }

    private static boolean hasInstructions() {
        return HOST.contains(Feature.AVX) && HOST.contains(Feature.CMOV);
    }

    /** Returns why this host cannot run translated machine code, or null if it can. */
    public static @Nullable String problem() {
        if (!hasInstructions()) {
            return "this host's CPU is not x86-64 with AVX";
        }
        return ifPossible(false) == null ? "this host does not allow executable memory" : null;
    }

    /** Whether the host has protection keys, by which Linux forbids reads of PROT_EXEC pages. */
    public static boolean hasExecuteOnlyPages() {
        return HOST.contains(Feature.PKU);
    }

    /** Finds out what the host can do, which takes a while the first time. */
    public static void prepare() {
        ifPossible(false);
    }

    private static Set<Feature> features() {
        Set<Feature> all = EnumSet.noneOf(Feature.class);
        if (!System.getProperty("os.arch", "").equals("amd64")) {
            return all;
        }
        try (var lines = Files.lines(Path.of("/proc/cpuinfo"))) {
            String flags = lines.filter(l -> l.startsWith("flags")).findFirst().orElse("");
            for (String name : flags.substring(flags.indexOf(':') + 1).strip().split(" ")) {
                Feature f = Rule.feature(name);
                if (f != null) {
                    all.add(f);
                }
            }
        } catch (IOException e) {
            all.clear();
        }
        return all;
    }

    private void put(byte[] code, int length) {
        MemorySegment.copy(code, 0, bytes, ValueLayout.JAVA_BYTE, used, length);
        used += length + 63 & -64;
    }

    // ---- regions

    /** Whether there is room for another region. */
    public synchronized boolean isFull() {
        return used > bytes.byteSize() - RESERVE;
    }

    /** Drops all regions; no vCPU may run machine code meanwhile. */
    public synchronized void empty(Instrumentation sight) {
        @Nullable HostRegion[] old = regions;
        int length = count;
        regions = new HostRegion[1024];
        count = 0;
        used = start;
        loaded = 0;
        int valid = 0;
        int instructions = 0;
        for (int k = 0; k < length; k++) {
            HostRegion r = old[k];
            if (r != null && r.valid()) {
                valid++;
                instructions += r.size();
                r.invalidate(sight, InvalidationReason.EVICTED);
            }
        }
        sight.evicted(valid, instructions, 0);
    }

    /** Returns how many bytes of the code are from an archive. */
    public synchronized int loadedBytes() {
        return loaded;
    }

    /** Gives the memory behind the last region back to the host. */
    public synchronized void trim() {
        Mmap.release(bytes.asSlice(used + 4095 & -4096));
    }

    /** Whether a region's code is still there: others may invalidate one while it is dropped. */
    private boolean holds(HostRegion r) {
        return r.number < count && regions[r.number] == r;
    }

    /**
     * Writes machine code for basic blocks of one guest page.
     *
     * @param calls for each part the {@link HostRegion#call} that there is for what follows it, or
     *     0
     * @param linear guest-linear address of the page
     * @param physical guest-physical address of the page
     * @param dump where it is written to as well, or null
     */
    public synchronized HostRegion write(
            List<Part> parts, long[] calls, long linear, long physical, @Nullable RegionDump dump) {
        int[] positions = new int[calls.length];
        for (int n = 0; n < calls.length; n++) {
            positions[n] = calls[n] == 0 ? 0 : (int) (calls[n] - address - used);
        }
        HostRegion r = writer.write(this, count, used, parts, positions);
        r.address = address + used;
        r.physical = physical + r.entryDistance[0];
        r.bytes = writer.length();
        put(writer.code(), writer.length());
        if (dump != null) {
            byte[] code = Arrays.copyOf(writer.code(), writer.length());
            dump.machineCode(parts, linear, physical, code, writer.starts());
        }
        add(r);
        return r;
    }

    private void add(HostRegion r) {
        Links.place(r);
        if (count == regions.length) {
            regions = Arrays.copyOf(regions, 2 * count);
        }
        regions[count++] = r;
    }

    // ---- archives

    static Set<Feature> hostFeatures() {
        return HOST;
    }

    /** What machine code depends on besides the guest's features and the build. */
    public static String describeHost() {
        return HOST.toString();
    }

    /** Whether this host can run what {@link ArchiveWriter#copyPortable} has written on any. */
    public static boolean runsPortableCode() {
        return HOST.containsAll(Rule.PORTABLE);
    }

    RegionWriter newWriter() {
        return new RegionWriter(HOST, routines, false);
    }

    /**
     * Copies in a region that was written for position 0; false if there is no room.
     *
     * @param calls its {@link Assembler#routineCalls}
     */
    synchronized boolean install(HostRegion r, byte[] source, int offset, int[] calls) {
        if (isFull()) {
            return false;
        }
        r.number = count;
        r.address = address + used;
        MemorySegment.copy(source, offset, bytes, ValueLayout.JAVA_BYTE, used, r.bytes);
        for (int at : calls) {
            int displacement = RawMemory.HOST.getInt(r.address + at);
            RawMemory.HOST.putInt(r.address + at, displacement - used);
            if (at + Integer.BYTES + displacement == routines.leave) {
                RawMemory.HOST.putInt(r.address + at + Integer.BYTES, r.number); // see Draft.leave
            }
        }
        used += r.bytes + 63 & -64;
        loaded += r.bytes;
        add(r);
        return true;
    }

    // ---- changes

    /** Redirects a region's entries to the interpreter. */
    synchronized void close(HostRegion r) {
        if (!holds(r)) {
            return;
        }
        for (int entry : r.entries) {
            redirect(r.address + entry, address + routines.goTo);
        }
    }

    /** Redirects the entry of a region's part to a part of another region. */
    public synchronized void replace(HostRegion old, int oldPart, HostRegion r, int part) {
        if (old.valid() && holds(old)) {
            old.replaced[oldPart] = true;
            redirect(old.address + old.entries[oldPart], r.address + r.entries[part]);
        }
    }

    /** Puts a jump where an entry begins: it is as long as the comparison there. */
    private static void redirect(long entry, long target) {
        long jump = 0xE9 | (target - entry - 5 & 0xFFFF_FFFFL) << 8;
        int shift = (int) (entry & 7) * Byte.SIZE;
        long kept = RawMemory.HOST.getLong(entry & -8) & ~(0xFF_FFFF_FFFFL << shift);
        RawMemory.HOST.putLong(entry & -8, kept | jump << shift);
    }

    HostRegion region(int number) {
        return Objects.requireNonNull(regions[number]);
    }

    /**
     * Has the host keep all regions in huge pages; the first ones are the kernel's hottest code.
     */
    public synchronized void useHugePages() {
        Mmap.collapse(
                bytes.asSlice(
                        0, Math.min(Math.max(SMALL, used) + HUGE_PAGE, bytes.byteSize()) & -4096));
    }

    /** Runs machine code as the frame says, until it leaves. */
    void run(Frame f) {
        memory.call(f.address);
    }
}
