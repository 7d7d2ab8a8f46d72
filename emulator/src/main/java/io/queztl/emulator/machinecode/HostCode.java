package io.queztl.emulator.machinecode;

import static io.queztl.emulator.machinecode.Assembler.EQUAL;
import static io.queztl.emulator.machinecode.Assembler.LOAD;
import static io.queztl.emulator.machinecode.Assembler.LOAD_ZERO_EXTENDED_16;
import static io.queztl.emulator.machinecode.Assembler.RAX;
import static io.queztl.emulator.machinecode.Assembler.RBP;
import static io.queztl.emulator.machinecode.Assembler.RBX;
import static io.queztl.emulator.machinecode.Assembler.RCX;
import static io.queztl.emulator.machinecode.Assembler.RDI;
import static io.queztl.emulator.machinecode.Assembler.RDX;
import static io.queztl.emulator.machinecode.Assembler.RSI;
import static io.queztl.emulator.machinecode.Assembler.RSP;
import static io.queztl.emulator.machinecode.Assembler.STORE;

import io.queztl.emulator.bytecode.Part;
import io.queztl.emulator.bytecode.RegionDump;
import io.queztl.emulator.instrumentation.InvalidationReason;
import io.queztl.emulator.instrumentation.Sight;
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
import java.util.Set;
import java.util.function.IntToLongFunction;
import java.util.function.IntUnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The machine code of a VM: one range of executable memory, at its start the ways in and out, then
 * regions one after the other. When it is full all of them go.
 */
public final class HostCode {
    /** Bytes for code unless the property says otherwise; the kernel provides what is used. */
    private static final int SIZE = 192 << 20;

    /** More than a region of as many instructions as there can be takes. */
    private static final int RESERVE = 1 << 20;

    /**
     * Code behind so many bytes is in huge pages: python alone runs through more small ones than
     * the host's TLB holds. A VM that does little stays below, and pays for no page it leaves empty.
     */
    private static final int SMALL = 4 << 20;

    private static final Set<Feature> HOST = features();

    private final NativeCode memory;
    private final MemorySegment bytes;
    private final long address;
    private final RegionWriter writer;

    /** Regions by number. */
    private volatile HostRegion[] regions = new HostRegion[1024];

    private int count;
    private int used;

    /** Position of the routine that leaves machine code. */
    private int leave;

    /** Position of a way out to the RIP in rax, with the flags in the frame. */
    private int goTo;

    /** Position of the routine that finds the code of the RIP in rax; the zero flag tells if. */
    private int search;

    /** The same for 32-bit code. */
    private int search32;

    /** Position of the routine that reads the TSC. */
    private int time;

    private HostCode(NativeCode memory, boolean exactFlags) {
        writer = new RegionWriter(HOST, exactFlags);
        this.memory = memory;
        bytes = memory.code();
        address = bytes.address();
        if (bytes.byteSize() > SMALL) {
            Mmap.preferHugePages(bytes.asSlice(SMALL));
        }
        writeRoutines();
    }

    /**
     * Executable memory, or null where the host has another CPU or does not allow it.
     *
     * @param exactFlags see {@link RegionWriter}
     */
    public static @Nullable HostCode ifPossible(boolean exactFlags) {
        if (!HOST.contains(Feature.AVX) || !HOST.contains(Feature.CMOV)) {
            return null;
        }
        try {
            return new HostCode(
                    new NativeCode(Integer.getInteger("queztl.cpu.code", SIZE)), exactFlags);
        } catch (LinuxException e) {
            return null;
        }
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

    // ---- the ways in and out

    private void writeRoutines() {
        Assembler a = new Assembler();
        int[] kept = {RBX, RBP, 12, 13, 14, 15};
        for (int r : kept) {
            push(a, r);
        }
        a.memory(STORE, 8, RSP, RDI, Frame.HOST_STACK);
        a.registers(LOAD, 8, RSP, RDI);
        int plain = a.label();
        vectors(a, plain, true);
        a.bind(plain);
        for (int guest = 0; guest < 16; guest++) {
            int h = Draft.host(guest);
            if (h != Assembler.NONE) {
                a.frame(LOAD, 8, h, 8 * guest);
            }
        }
        a.frame(LOAD_ZERO_EXTENDED_16, 4, RAX, Frame.FLAGS);
        a.int16(0x7F04); // add al, 0x7f
        a.int8(0x9E); // sahf
        a.frame(LOAD, 8, RAX, Frame.TARGET);
        a.throughFrame(4, Assembler.NONE, Frame.START);
        a.align();
        leave = a.length();
        a.frame(STORE, 8, RAX, 8 + Frame.TARGET);
        a.int8(0x58); // pop rax
        a.frame(STORE, 8, RAX, Frame.EXIT);
        a.frame(STORE, 8, RSP, Frame.CURRENT);
        for (int guest = 0; guest < 16; guest++) {
            int h = Draft.host(guest);
            if (h != Assembler.NONE) {
                a.frame(STORE, 8, h, 8 * guest);
            }
        }
        int out = a.label();
        vectors(a, out, false);
        a.bind(out);
        a.frame(LOAD, 8, RSP, Frame.HOST_STACK);
        for (int k = kept.length - 1; k >= 0; k--) {
            if (kept[k] > 7) {
                a.int8(0x41);
            }
            a.int8(0x58 | kept[k] & 7);
        }
        a.int8(0xC3);
        a.align();
        goTo = a.length();
        a.toRoutine(0xE8, leave);
        a.int32(-1);
        a.int32(Draft.GO_TO);
        a.align();
        search = a.length();
        writeSearch(a, false);
        a.align();
        search32 = a.length();
        writeSearch(a, true);
        a.align();
        time = a.length();
        writeTime(a);
        a.align();
        put(a.finish(), a.length());
    }

    /** Puts the TSC into the guest's edx and eax, by the clock that the JVM has as well. */
    private static void writeTime(Assembler a) {
        int[] lost = {RDX, RSI, RDI, 8, 9, 10, 11}; // those that C functions need not keep
        a.memory(Assembler.LEA, 8, RSP, RSP, 8); // over the return address, to the frame
        a.frame(STORE, 8, RBX, 8 * RBX);
        for (int guest = 0; guest < 16; guest++) {
            int h = Draft.host(guest);
            if (Arrays.stream(lost).anyMatch(r -> r == h)) {
                a.frame(STORE, 8, h, 8 * guest);
            }
        }
        int saved = a.label();
        vectors(a, saved, false);
        a.bind(saved);
        a.registers(LOAD, 8, RBX, RSP);
        a.frame(LOAD, 8, RSP, Frame.HOST_STACK);
        a.memory(Assembler.LEA, 8, RSP, RSP, -40); // a timespec, and aligned as calls want it
        a.int8(0xBF); // mov edi, CLOCK_MONOTONIC
        a.int32(1);
        a.registers(LOAD, 8, RSI, RSP);
        a.int16(0xB848); // mov rax, clock_gettime
        a.int64(NativeCode.address("clock_gettime"));
        a.int16(0xD0FF); // call rax
        a.memory(LOAD, 8, RAX, RSP, 0);
        a.registers(0x69, 8, RAX, RAX); // imul rax, rax, 1000000000
        a.int32(1_000_000_000);
        a.memory(Assembler.ADD, 8, RAX, RSP, 8);
        a.registers(LOAD, 8, RSP, RBX);
        a.frame(Assembler.ADD, 8, RAX, Frame.TSC);
        a.frame(STORE, 4, RAX, 8 * RAX);
        a.registers(0xC1, 8, 5, RAX); // shr rax, 32
        a.int8(32);
        a.frame(STORE, 8, RAX, 8 * RDX);
        a.frame(0xC7, 4, 0, 4); // mov dword [rsp + 4], 0: the upper half of the guest's rax
        a.int32(0);
        int loaded = a.label();
        vectors(a, loaded, true);
        a.bind(loaded);
        a.frame(LOAD, 8, RBX, 8 * RBX);
        for (int guest = 0; guest < 16; guest++) {
            int h = Draft.host(guest);
            if (Arrays.stream(lost).anyMatch(r -> r == h)) {
                a.frame(LOAD, 8, h, 8 * guest);
            }
        }
        a.memory(Assembler.LEA, 8, RSP, RSP, -8);
        a.int8(0xC3);
    }

    /** Finds code by its physical address, and puts it where it is found by its linear one. */
    private static void writeSearch(Assembler a, boolean code32) {
        int frame = 8; // the return address is on the stack
        int miss = a.label();
        a.frame(STORE, 8, RDX, frame + Frame.TEMPORARY);
        a.registers(LOAD, 4, RCX, RAX);
        a.registers(0xC1, 4, 5, RCX); // shr ecx, 8
        a.int8(8);
        a.immediate(4, 4, RCX, 0xFFF0);
        a.registers(LOAD, 8, RDX, RAX);
        a.memory(Assembler.SUB, 8, RDX, RSP, RCX, 0, frame + Frame.FETCH_TLB);
        a.immediate(7, 8, RDX, 4095);
        a.jumpIf(Assembler.ABOVE, miss);
        a.memory(LOAD, 8, RDX, RSP, RCX, 0, frame + Frame.FETCH_TLB + 8);
        a.registers(Assembler.ADD, 8, RDX, RAX);
        if (code32) {
            a.registers(0xF7, 8, 2, RDX); // not: see Frame.code
        }
        int found = a.label();
        place(a, RDX, Frame.PHYSICAL_HASH);
        a.memory(Assembler.CMP, 8, RDX, RSP, RCX, 1, frame + Frame.CODE);
        a.jumpIf(EQUAL, found);
        a.immediate(0, 4, RCX, 8); // add: the second of that place
        a.memory(Assembler.CMP, 8, RDX, RSP, RCX, 1, frame + Frame.CODE);
        a.jumpIf(Assembler.NOT_EQUAL, miss);
        a.bind(found);
        a.memory(LOAD, 8, RDX, RSP, RCX, 1, frame + Frame.CODE + 8);
        a.frame(0x81, 4, 7, frame + Frame.FILLED_COUNT); // cmp dword [...], MAX_FILLED
        a.int32(Frame.MAX_FILLED);
        a.jumpIf(Assembler.ABOVE_OR_EQUAL, miss);
        place(a, RAX, Frame.HASH);
        a.memory(0x83, 8, 7, RSP, RCX, 0, frame + Frame.JUMPS); // cmp qword [...], 1: empty?
        a.int8(1);
        a.memory(STORE, 8, RAX, RSP, RCX, 0, frame + Frame.JUMPS);
        a.memory(STORE, 8, RDX, RSP, RCX, 0, frame + Frame.JUMPS + 8);
        int noted = a.label();
        a.jumpIf(Assembler.ABOVE, noted);
        a.frame(LOAD, 4, RDX, frame + Frame.FILLED_COUNT);
        a.memory(STORE, 4, RCX, RSP, RDX, 2, frame + Frame.FILLED);
        a.frame(0x83, 4, 0, frame + Frame.FILLED_COUNT); // add dword [...], 1
        a.int8(1);
        a.bind(noted);
        a.frame(LOAD, 8, RDX, frame + Frame.TEMPORARY);
        a.registers(Assembler.CMP, 4, RAX, RAX);
        a.int8(0xC3);
        a.bind(miss);
        a.frame(LOAD, 8, RDX, frame + Frame.TEMPORARY);
        a.registers(0x85, 8, RSP, RSP); // test rsp, rsp
        a.int8(0xC3);
    }

    /** The offset of an address's place in a table of code, in rcx. */
    static void place(Assembler a, int register, int hash) {
        a.registers(0x69, 4, RCX, register); // imul ecx, register, hash
        a.int32(hash);
        a.registers(0xC1, 4, 5, RCX); // shr ecx, HASH_SHIFT
        a.int8(Frame.HASH_SHIFT);
        a.immediate(4, 4, RCX, Frame.HASH_MASK);
    }

    private static void push(Assembler a, int register) {
        if (register > 7) {
            a.int8(0x41);
        }
        a.int8(0x50 | register & 7);
    }

    /** Loads or stores the vector registers and MXCSR if the frame has them. */
    private static void vectors(Assembler a, int otherwise, boolean load) {
        a.frame(0x83, 4, 7, Frame.VECTORS); // cmp dword [rsp + VECTORS], 0
        a.int8(0);
        a.jumpIf(EQUAL, otherwise);
        int mxcsr = Assembler.MAP_0F | 0xAE;
        if (load) {
            a.frame(mxcsr, 4, 3, Frame.HOST_MXCSR);
            int x87 = withoutX87(a);
            a.frame(0xD9, 4, 7, Frame.HOST_CONTROL); // fnstcw
            a.frame(mxcsr, 4, 1, Frame.X87_AREA); // fxrstor
            a.bind(x87);
            a.frame(mxcsr, 4, 2, Frame.MXCSR);
        } else {
            a.frame(mxcsr, 4, 3, Frame.MXCSR);
        }
        for (int v = 0; v < 16; v++) {
            a.int8(0xC5); // vmovups ymm, [rsp + ...] or back
            a.int8(v > 7 ? 0x7C : 0xFC);
            a.int8(load ? 0x10 : 0x11);
            a.operand(v, RSP, Assembler.NONE, 0, Frame.YMM + 32 * v);
        }
        if (!load) {
            int x87 = withoutX87(a);
            a.frame(mxcsr, 4, 0, Frame.X87_AREA); // fxsave
            a.int16(0xE3DB); // fninit
            a.frame(0xD9, 4, 5, Frame.HOST_CONTROL); // fldcw
            a.bind(x87);
            a.frame(mxcsr, 4, 2, Frame.HOST_MXCSR);
            a.int8(0xC5); // vzeroupper
            a.int8(0xF8);
            a.int8(0x77);
        }
    }

    /** A label that is gone to if the frame has no x87 state. */
    private static int withoutX87(Assembler a) {
        a.frame(0xF6, 1, 0, Frame.VECTORS);
        a.int8(Frame.X87);
        int label = a.label();
        a.jumpIf(EQUAL, label);
        return label;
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
    public synchronized void empty(Sight sight) {
        HostRegion[] old = regions;
        int length = count;
        regions = new HostRegion[1024];
        count = 0;
        used = 0;
        writeRoutines();
        int valid = 0;
        int instructions = 0;
        for (int k = 0; k < length; k++) {
            HostRegion r = old[k];
            if (r.valid()) {
                valid++;
                instructions += r.size();
                r.invalidate(sight, InvalidationReason.EVICTED);
            }
        }
        sight.evicted(valid, instructions, 0);
    }

    /** Whether a region's code is still there: others may invalidate one while it is dropped. */
    private boolean holds(HostRegion r) {
        return r.number < count && regions[r.number] == r;
    }

    /**
     * Writes machine code for basic blocks of one guest page.
     *
     * @param calls for a distance from the page the {@link HostRegion#call} that there is, or 0
     * @param linear guest-linear address of the page
     * @param physical guest-physical address of the page
     * @param dump where it is written to as well, or null
     */
    public synchronized HostRegion write(
            List<Part> parts, IntToLongFunction calls, long linear, long physical, @Nullable RegionDump dump) {
        boolean code64 = parts.getFirst().insns()[0].mode64;
        int find = code64 ? search : search32;
        IntUnaryOperator positions = distance -> {
            long call = calls.applyAsLong(distance);
            return call == 0 ? 0 : (int) (call - address - used);
        };
        HostRegion r = writer.write(this, count, leave - used, find - used, time - used, parts, positions);
        r.address = address + used;
        r.physical = physical + r.entryDistance[0];
        r.bytes = writer.length();
        put(writer.code(), writer.length());
        if (dump != null) {
            byte[] code = Arrays.copyOf(writer.code(), writer.length());
            dump.machineCode(parts, linear, physical, code, writer.starts());
        }
        if (count == regions.length) {
            regions = Arrays.copyOf(regions, 2 * count);
        }
        regions[count++] = r;
        return r;
    }

    /** Has whoever enters a region go to the interpreter instead. */
    synchronized void close(HostRegion r) {
        if (!holds(r)) {
            return;
        }
        for (int entry : r.entries) {
            redirect(r.address + entry, address + goTo);
        }
    }

    /** Has whoever enters a part of a region enter one of another instead. */
    public synchronized void replace(HostRegion old, int oldPart, HostRegion r, int part) {
        if (old.valid() && holds(old)) {
            redirect(old.address + old.entries[oldPart], r.address + r.entries[part]);
        }
    }

    /** Puts a jump where an entry begins: it is as long as the comparison there. */
    private static void redirect(long entry, long target) {
        long jump = 0xE9 | (target - entry - 5 & 0xFFFF_FFFFL) << 8;
        long old = RawMemory.HOST.getLong(entry);
        RawMemory.HOST.putLong(entry, old & -1L << 40 | jump);
    }

    HostRegion region(int number) {
        return regions[number];
    }

    /** Runs machine code as the frame says, until it leaves. */
    void run(Frame f) {
        memory.call(f.address);
    }
}
