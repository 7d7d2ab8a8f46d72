package io.queztl.emulator.machinecode;

import io.queztl.emulator.bytecode.Region;
import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.cpu.Flags;
import io.queztl.emulator.cpu.GuestException;
import io.queztl.emulator.cpu.X87;
import io.queztl.emulator.decode.Insn;
import io.queztl.emulator.decode.Row;
import io.queztl.emulator.mmu.Mmu;
import io.queztl.emulator.mmu.RawMemory;
import io.queztl.emulator.ops.SystemCalls;
import io.queztl.emulator.ops.TimeStamp;
import io.queztl.machine.cpu.Feature;
import io.queztl.machine.memory.SecondStage;
import io.queztl.machine.time.Clock;
import java.lang.invoke.VarHandle;

/**
 * Runs machine code for one vCPU: takes its state there and back, and has the interpreter do what
 * the code leaves to it.
 */
public final class HostCpu {
    /** Outcome of {@link #run}: nothing was done, and the interpreter must. */
    public static final int REFUSED = 4;

    /** MXCSR with all exceptions masked. */
    private static final int MASKS = 0x1F80;

    /** Entries without vector instructions before the registers stay with the interpreter. */
    private static final int PATIENCE = 256;

    /** Bits of CR4. */
    private static final long FSGSBASE = 1 << 16, SMAP = 1 << 21, PKE = 1 << 22;

    /** CR0.EM and CR0.TS. */
    private static final int NO_X87 = 0xC;

    private static final RawMemory HOST = RawMemory.HOST;

    private final Cpu c;
    private final HostCode code;

    /** For a vCPU whose MMU has frames. */
    public HostCpu(Cpu c, HostCode code) {
        this.c = c;
        this.code = code;
    }

    /** True if an address is canonical with 48 bits: branches do not look. */
    private static boolean canonical(long linear) {
        return linear << 16 >> 16 == linear;
    }

    /**
     * Runs from the start of a part, at which RIP is, until something is for others to do.
     *
     * @param physical its guest-physical address, or -1 if not all of it is in one page
     * @return {@link Region#LEFT}, {@link Region#FAULTED} or {@link #REFUSED}
     */
    public int run(HostRegion entered, int part, long physical) {
        Cpu c = this.c;
        Frame now = c.mem.frame();
        long page = c.rip - entered.entryDistance[part];
        if (now == null
                || !c.flat
                || !canonical(page + entered.lowest)
                || !canonical(page + entered.highest)) {
            return REFUSED;
        }
        now.codeSize(c.codeSize);
        entered.announce(now);
        now.jump(c.rip, entered.address + entered.entries[part], c.mem.isGlobal(c.rip));
        if (physical >= 0) {
            now.code(physical, entered.address + entered.entries[part]);
        }
        if (--now.patience < 0) {
            now.vectorUse = 0;
        }
        long base = page;
        long mask = c.ripMask;
        long target = c.rip;
        long start = entered.address + entered.entries[part];
        long ahead = 0;
        boolean resumes = false;
        int use = now.vectorUse;
        while (true) {
            Frame f = c.mem.frame();
            if (f == null || c.attention != 0) {
                return Region.LEFT;
            }
            long a = f.address;
            if (HOST.getInt(a + Frame.ATTENTION) != 0) {
                HOST.putInt(a + Frame.ATTENTION, 0);
                VarHandle.fullFence();
                if (c.attention != 0) {
                    return Region.LEFT;
                }
            }
            HOST.putLong(a + Frame.BASE, base);
            HOST.putLong(a + Frame.TARGET, target);
            HOST.putLong(a + Frame.START, start);
            HOST.putLong(a + Frame.COUNT, ahead);
            HOST.putLong(a + Frame.USER_COUNT, c.cpl == 3 ? -ahead : 0);
            HOST.putLong(a + Frame.CALLS, 0);
            int loaded = enter(f, use);
            if (resumes && loaded != use) {
                // The code behind relies on registers that are no longer the guest's to use.
                return Region.LEFT;
            }
            use = loaded;
            code.run(f);
            leave(f, loaded);
            f = c.mem.frame();
            if (f == null) {
                throw new IllegalStateException("machine code ended where there is none");
            }

            long exit = HOST.getLong(a + Frame.EXIT);
            int word = HOST.getInt(exit + 4);
            long count = HOST.getLong(a + Frame.COUNT);
            c.counters.userInstructions +=
                    HOST.getLong(a + Frame.USER_COUNT) + (c.cpl == 3 ? count : 0);
            c.counters.systemCalls += HOST.getLong(a + Frame.CALLS);
            int kind = Draft.kind(word);
            if (kind == Draft.GO_TO) {
                c.instructions += count;
                c.rip = HOST.getLong(a + Frame.TARGET);
                return Region.LEFT;
            }
            HostRegion r = code.region(HOST.getInt(exit));
            int number = Draft.number(word);
            base = HOST.getLong(a + Frame.BASE);
            Insn i = r.insn(number);
            long block = base + r.distance[number] & mask;
            if ((loaded & Frame.X87) != 0) {
                x87Ran(f, r, number, block);
            }
            if (kind == Draft.GO_ON) {
                c.instructions += count;
                c.rip = block + i.offset & mask;
                return Region.LEFT;
            }
            int after = r.after[number];
            c.instructions += count - after - 1;
            c.rip = block + i.offset & mask;
            if (kind == Draft.VECTORS && provideVectors(f, loaded, needsX87(loaded, i))) {
                use = f.vectorUse;
                f.patience = PATIENCE;
                start = exit + 8;
                ahead = after + 1;
                resumes = true;
                continue;
            }
            int generation = c.mem.fetchGeneration;
            long next = block + i.end & mask;
            c.r[Cpu.BLOCK_RIP] = block;
            c.rip = next;
            try {
                i.exec.exec(c, i);
            } catch (GuestException e) {
                c.rip = block + i.offset & mask;
                c.faulted = i;
                return Region.FAULTED;
            }
            c.instructions++;
            c.counters.interpreted++;
            if (!i.row.end) {
                c.rip = next;
            }
            if (kind == Draft.VECTORS
                    || c.rip != next
                    || r.resume[number] == 0
                    || !r.valid()
                    || c.mem.fetchGeneration != generation) {
                return Region.LEFT;
            }
            start = r.address + r.resume[number];
            target = next;
            ahead = after;
            resumes = true;
        }
    }

    /** Whether the guest may use vector registers, without exceptions; then they are loaded. */
    private boolean provideVectors(Frame f, int loaded, boolean x87) {
        int now = 0;
        if (c.sseTrap == 0 && (c.mxcsr & MASKS) == MASKS) {
            now = c.avxForbidden() ? Frame.SSE : Frame.SSE | Frame.AVX;
        }
        if (x87 && allowsX87()) {
            now |= Frame.X87;
        }
        boolean more = (now & ~loaded) != 0;
        f.vectorUse = now;
        return more;
    }

    private static boolean needsX87(int loaded, Insn i) {
        return (loaded & Frame.X87) != 0
                || i.row.features.contains(Feature.MMX)
                || i.row.semantics.startsWith("X87")
                || i.row.semantics.startsWith("Mmx")
                || i.row.kind == Row.Kind.MMX
                || i.row.kind == Row.Kind.MMXI;
    }

    /** Whether x87 instructions may run without a look at exceptions. */
    private boolean allowsX87() {
        X87 x = c.x87;
        return (c.cr0 & NO_X87) == 0 && (x.control & 0x3F) == 0x3F && (x.status & 0x80) == 0;
    }

    private void loadX87(Frame f) {
        X87 x = c.x87;
        long a = f.address + Frame.X87_AREA;
        x.writeImage(a);
        HOST.putShort(a + 6, (short) 0);
        HOST.putInt(a + 8, 0);
        HOST.putLong(a + 12, 0);
        HOST.putInt(a + 20, 0);
        HOST.putInt(a + 24, MASKS);
        HOST.putLong(f.address + Frame.X87_INSTRUCTION, x.lastInstruction);
        HOST.putLong(f.address + Frame.X87_DATA, x.lastData);
        HOST.putInt(f.address + Frame.X87_OPCODE, 0);
        HOST.putInt(f.address + Frame.X87_LOOP, 0);
    }

    private void saveX87(Frame f) {
        X87 x = c.x87;
        x.readImage(f.address + Frame.X87_AREA);
        int opcode = HOST.getShort(f.address + Frame.X87_OPCODE);
        x.lastInstruction = HOST.getLong(f.address + Frame.X87_INSTRUCTION);
        x.lastData = HOST.getLong(f.address + Frame.X87_DATA);
        x87Ran(opcode, HOST.getShort(f.address + Frame.X87_SEGMENT));
    }

    /** Takes over opcode and selectors of the last x87 instruction, as the frame has them. */
    private void x87Ran(int opcode, int segment) {
        if ((opcode & Frame.X87_RAN) != 0) {
            c.x87.lastOpcode = opcode & 0x7ff;
            c.x87.lastInstructionSelector = c.selector[Cpu.CS];
        }
        if (segment != 0) {
            c.x87.lastDataSelector = c.selector[segment - 1];
        }
    }

    /** Updates the last-instruction state for the x87 instructions of a part that exited early. */
    private void x87Ran(Frame f, HostRegion r, int number, long block) {
        int last = r.x87[number];
        int memory = r.x87Memory(last);
        if (memory != 0 && r.x87Derived[memory - 1]) {
            c.r[Cpu.BLOCK_RIP] = block;
            c.x87.lastData = r.insns[memory - 1].effectiveAddress(c);
        }
        if (last == 0) {
            last = HOST.getInt(f.address + Frame.X87_LOOP);
        }
        if (last != 0) {
            Insn i = r.insns[last - 1];
            c.x87.lastInstruction = block + i.offset & c.ripMask;
            x87Ran(Frame.X87_RAN | X87.opcode(i.row.opcode, i.modrm), r.x87Segment(last));
        }
    }

    /** Returns which vector registers were loaded: those in {@code use} that are allowed. */
    private int enter(Frame f, int use) {
        Cpu c = this.c;
        long a = f.address;
        long[] r = c.r;
        HOST.putLong(a, r[0]);
        HOST.putLong(a + 8, r[1]);
        HOST.putLong(a + 16, r[2]);
        HOST.putLong(a + 24, r[3]);
        HOST.putLong(a + 32, r[4]);
        HOST.putLong(a + 40, r[5]);
        HOST.putLong(a + 48, r[6]);
        HOST.putLong(a + 56, r[7]);
        HOST.putLong(a + 64, r[8]);
        HOST.putLong(a + 72, r[9]);
        HOST.putLong(a + 80, r[10]);
        HOST.putLong(a + 88, r[11]);
        HOST.putLong(a + 96, r[12]);
        HOST.putLong(a + 104, r[13]);
        HOST.putLong(a + 112, r[14]);
        HOST.putLong(a + 120, r[15]);
        int flags = Flags.arithmetic(c);
        HOST.putShort(a + Frame.FLAGS, (short) (flags << 8 | flags >> 11 & 1));
        HOST.putLong(a + Frame.FS, c.effectiveBase[Cpu.FS]);
        HOST.putLong(a + Frame.GS, c.effectiveBase[Cpu.GS]);
        HOST.putLong(a + Frame.KERNEL_GS, c.msrs.kernelGsBase);
        int system = c.systemFlags;
        int interrupts = c.cpl == 0 ? Frame.SUPERVISOR : 0;
        interrupts |= c.open & (Frame.OPEN_FS | Frame.OPEN_GS);
        if (c.iopl() >= c.cpl) {
            interrupts |= Frame.MAY_CLEAR;
        }
        if ((system & Flags.IF) != 0 || !c.interruptWaits()) {
            interrupts |= Frame.MAY_SET;
        }
        boolean switches = switchesFrames(f);
        interrupts |= switches ? Frame.ACCESS : 0;
        if (switches && (c.efer & 1) != 0 && f.isUserWide() && !c.prefersNative) {
            interrupts |= Frame.GATES;
            int masked = (int) c.msrs.fmask;
            int kept = ~masked & Flags.ARITHMETIC;
            HOST.putLong(a + Frame.SYSTEM_TARGET, c.msrs.lstar);
            HOST.putShort(a + Frame.SYSTEM_STACK, (short) ((c.msrs.star >>> 32 & 0xfffc) + 8));
            HOST.putInt(a + Frame.KEPT_FLAGS, ~masked | 2);
            HOST.putInt(a + Frame.KEPT_ARITHMETIC, kept << 8 & 0xFF00 | kept >> 11 & 1);
        }
        long time = TimeStamp.fromHostClock(c);
        if (time != Clock.UNKNOWN) {
            interrupts |= Frame.TIME;
            HOST.putLong(a + Frame.TSC, time);
            HOST.putInt(a + Frame.TSC_AUX, (int) c.msrs.tscAux);
        }
        interrupts |= (c.cr4 & FSGSBASE) != 0 ? Frame.BASES : 0;
        interrupts |= (c.cr4 & PKE) != 0 ? Frame.KEYS : 0;
        interrupts |= c.guest == null ? Frame.NOT_NESTED : 0;
        HOST.putLong(a + Frame.FAULT_ADDRESS, c.cr2);
        HOST.putInt(a + Frame.GDT_LIMIT, c.gdtLimit);
        HOST.putLong(a + Frame.GDT_BASE, c.gdtBase);
        HOST.putInt(a + Frame.PROTECTION_KEYS, c.pkru);
        HOST.putShort(a + Frame.SELECTORS + 2 * Cpu.ES, (short) c.selector[Cpu.ES]);
        HOST.putShort(a + Frame.SELECTORS + 2 * Cpu.SS, (short) c.selector[Cpu.SS]);
        HOST.putShort(a + Frame.SELECTORS + 2 * Cpu.DS, (short) c.selector[Cpu.DS]);
        HOST.putShort(a + Frame.SELECTORS + 2 * Cpu.FS, (short) c.selector[Cpu.FS]);
        HOST.putShort(a + Frame.SELECTORS + 2 * Cpu.GS, (short) c.selector[Cpu.GS]);
        SecondStage stage = c.shared.memory.secondStage();
        long root = c.mem.walksPlainly() ? c.cr3 & Mmu.PAGE : Frame.NO_ROOT;
        HOST.putLong(a + Frame.READ_ROOT, root);
        HOST.putLong(a + Frame.WRITE_ROOT, stage.dirtyLogging() ? Frame.NO_ROOT : root);
        HOST.putLong(a + Frame.RAM_START, stage.remappedEnd());
        HOST.putInt(a + Frame.SWITCHED, 0);
        HOST.putInt(a + Frame.SYSTEM_FLAGS, system);
        HOST.putInt(a + Frame.INTERRUPTS, interrupts);
        int v = use == 0 ? 0 : load(f, use);
        HOST.putInt(a + Frame.VECTORS, v);
        return v;
    }

    /** Whether machine code may continue in another kernel frame. */
    private boolean switchesFrames(Frame f) {
        return c.mode64
                && c.userMode == null
                && (c.cr4 & SMAP) != 0
                && (c.cpl == 0 || c.cpl == 3)
                && f.isKernelWide();
    }

    /** Loads what {@code use} says, as far as it is allowed; returns that. */
    private int load(Frame f, int use) {
        int v = use;
        if ((v & Frame.SSE) != 0
                && (c.sseTrap != 0
                        || (c.mxcsr & MASKS) != MASKS
                        || (v & Frame.AVX) != 0 && c.avxForbidden())) {
            v &= Frame.X87;
        }
        if ((v & Frame.X87) != 0 && !allowsX87()) {
            v &= ~Frame.X87;
        }
        HOST.putInt(f.address + Frame.MXCSR, (v & Frame.SSE) != 0 ? c.mxcsr : MASKS);
        if ((v & Frame.SSE) != 0) {
            // Until C2 has compiled it, a segment's copy is a call of the JVM.
            long[] vec = c.vec;
            long to = f.address + Frame.YMM;
            for (int k = 0; k < 64; k += 4, to += 32) {
                HOST.putLong(to, vec[k]);
                HOST.putLong(to + 8, vec[k + 1]);
                HOST.putLong(to + 16, vec[k + 2]);
                HOST.putLong(to + 24, vec[k + 3]);
            }
        }
        if ((v & Frame.X87) != 0) {
            loadX87(f);
        }
        return v;
    }

    /** Takes back what {@link #enter} gave, from whatever context the code has come to. */
    private void leave(Frame f, int loaded) {
        Cpu c = this.c;
        long a = f.address;
        long[] r = c.r;
        r[0] = HOST.getLong(a);
        r[1] = HOST.getLong(a + 8);
        r[2] = HOST.getLong(a + 16);
        r[3] = HOST.getLong(a + 24);
        r[4] = HOST.getLong(a + 32);
        r[5] = HOST.getLong(a + 40);
        r[6] = HOST.getLong(a + 48);
        r[7] = HOST.getLong(a + 56);
        r[8] = HOST.getLong(a + 64);
        r[9] = HOST.getLong(a + 72);
        r[10] = HOST.getLong(a + 80);
        r[11] = HOST.getLong(a + 88);
        r[12] = HOST.getLong(a + 96);
        r[13] = HOST.getLong(a + 104);
        r[14] = HOST.getLong(a + 112);
        r[15] = HOST.getLong(a + 120);
        int flags = HOST.getShort(a + Frame.FLAGS);
        Flags.arithmetic(c, flags >> 8 & 0xD5 | (flags & 1) << 11);
        c.systemFlags = HOST.getInt(a + Frame.SYSTEM_FLAGS);
        long gs = HOST.getLong(a + Frame.GS);
        if (gs != c.effectiveBase[Cpu.GS]) {
            c.base[Cpu.GS] = gs;
            c.effectiveBase[Cpu.GS] = gs;
        }
        long fs = HOST.getLong(a + Frame.FS);
        if (fs != c.effectiveBase[Cpu.FS]) {
            c.base[Cpu.FS] = fs;
            c.effectiveBase[Cpu.FS] = fs;
        }
        c.msrs.kernelGsBase = HOST.getLong(a + Frame.KERNEL_GS);
        if ((loaded & Frame.X87) != 0) {
            saveX87(f);
        }
        if ((loaded & Frame.SSE) != 0) {
            c.mxcsr = HOST.getInt(a + Frame.MXCSR);
            long[] vec = c.vec;
            long from = a + Frame.YMM;
            for (int k = 0; k < 64; k += 4, from += 32) {
                vec[k] = HOST.getLong(from);
                vec[k + 1] = HOST.getLong(from + 8);
                vec[k + 2] = HOST.getLong(from + 16);
                vec[k + 3] = HOST.getLong(from + 24);
            }
        }
        int switched = HOST.getInt(a + Frame.SWITCHED);
        if (switched != 0) {
            SystemCalls.loadSegments(c, switched == Frame.CALLED);
        }
        if (switched != 0 || HOST.getLong(a + Frame.CURRENT) != a) {
            c.updateMode();
        }
    }
}
