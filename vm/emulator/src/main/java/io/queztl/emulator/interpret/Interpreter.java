package io.queztl.emulator.interpret;

import io.queztl.emulator.bytecode.Region;
import io.queztl.emulator.bytecode.RegionEntry;
import io.queztl.emulator.bytecode.RegionTable;
import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.cpu.Flags;
import io.queztl.emulator.cpu.GuestException;
import io.queztl.emulator.decode.Decoder;
import io.queztl.emulator.decode.Insn;
import io.queztl.emulator.machinecode.HostCode;
import io.queztl.emulator.machinecode.HostCpu;
import io.queztl.emulator.nativemode.NativeCpu;
import io.queztl.emulator.nativemode.NativeMode;
import io.queztl.emulator.ops.DebugRegisters;
import io.queztl.emulator.ops.Delivery;
import io.queztl.emulator.ops.Reset;
import io.queztl.emulator.ops.Restored;
import io.queztl.emulator.svm.GuestMode;
import io.queztl.machine.cpu.VcpuExit;
import io.queztl.machine.cpu.Watchpoint;
import io.queztl.machine.memory.RamFile;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Runs one vCPU: finds the block at RIP, runs its instructions, delivers faults and interrupts
 * between instructions. Used by the vCPU's thread alone.
 *
 * <p>Blocks are found in a cache of this vCPU by physical address, behind it in the {@link
 * CodeCache} of the VM; a block also remembers its successors in the same page, which is valid as
 * long as no translation changed ({@code Mmu.fetchGeneration}).
 */
public final class Interpreter {
    private static final int CACHE = 1 << 15;

    /** Instructions after which a hypervisor that lets no interrupt in is not waited for. */
    private static final int PATIENCE = 100_000;

    /** Instructions, or those of user mode, after which a vCPU counts as busy; a boot has fewer. */
    private static final long BUSY = 1_500_000_000, BUSY_USER = 30_000_000;

    private static final VcpuExit KICKED = new VcpuExit.Kicked();
    private static final VcpuExit HALTED = new VcpuExit.Halted();
    private static final VcpuExit DEBUG = new VcpuExit.Debug();

    private final Cpu c;
    private CodeCache.Workspace workspace;
    private final CodeCache codeCache;
    private final @Nullable Block[] cache = new Block[CACHE];
    private final int threshold;
    private int patience = PATIENCE;
    private boolean busy;

    /** The traps that MOV SS holds back over the instruction that {@link #step} runs. */
    private long heldTraps;

    private volatile boolean singleStep;

    /** RIP at the last stop for the debugger, until an instruction runs; else -1. */
    private long steppingOver = -1;

    /** The number of instructions at that stop. */
    private long instructionsAtStop;

    /** The next block holds a breakpoint: go through it by single instructions. */
    private boolean atBreakpoint;

    /** Runs machine code, or null if the host has another CPU. */
    private final @Nullable HostCpu hostCpu;

    /** Runs user code natively, or null. */
    private final @Nullable NativeCpu nativeCpu;

    /** Checks translated code, or null. */
    private @Nullable LockStep lockStep;

    private volatile @Nullable String difference;

    /** Makes the interpreter of a vCPU that runs no code natively. */
    public Interpreter(Cpu c) {
        this(c, NativeMode.OFF);
    }

    /** Makes the interpreter of a vCPU. */
    public Interpreter(Cpu c, NativeMode mode) {
        this.c = c;
        this.workspace = new CodeCache.Workspace(new Decoder(c.cpuid.features()));
        this.codeCache = c.shared.codeCache;
        HotMachineCode host = codeCache.hotMachineCode;
        HostCode code = c.shared.hostCode;
        this.hostCpu = code == null ? null : new HostCpu(c, code);
        RamFile ram = c.shared.memory.file();
        this.nativeCpu =
                code == null || ram == null || mode == NativeMode.OFF
                        ? null
                        : new NativeCpu(c, ram, mode, new Fallback());
        c.nativeCpu = nativeCpu;
        this.threshold = host == null ? codeCache.hotBytecode.threshold() : host.threshold();
        c.regions.dispatcher(this::until);
        c.regions.source(physical -> {
            Block b = codeCache.find(physical << 2 | Block.sizeCode(8));
            return b == null ? null : b.entry;
        });
    }

    /** See {@link io.queztl.machine.cpu.Vcpu#breakpoints}. */
    public void breakpoints(long[] addresses) {
        c.breakpoints = addresses.clone();
        DebugRegisters.changed(c);
    }

    /**
     * From now on runs translated code and interpreter side by side, {@code all} of it or samples.
     */
    public void check(boolean all) {
        lockStep = new LockStep(c, all, this::find);
        // With the empty TLBs that a comparison starts with, hot regions leave all to the
        // interpreter.
        codeCache.hotBytecode.stayPlain();
    }

    /** One line of what {@link #check} did so far, or null. */
    public @Nullable String checked() {
        LockStep l = lockStep;
        return l == null ? null : l.summary();
    }

    /** What translated code does otherwise than the interpreter, or null. */
    public @Nullable String difference() {
        return difference;
    }

    /** See {@link io.queztl.machine.cpu.Vcpu#watchpoints}. */
    public void watchpoints(List<Watchpoint> watchpoints) {
        c.watchpoints = watchpoints.toArray(Watchpoint[]::new);
        c.watched = null;
        DebugRegisters.changed(c);
    }

    /** See {@link io.queztl.machine.cpu.Vcpu#singleStep}. */
    public void singleStep(boolean on) {
        singleStep = on;
        c.attend(Cpu.ATTENTION_DEBUG);
    }

    /** After the CPU has got other features, while no vCPU runs: decodes all code anew. */
    public void decodeAnew() {
        workspace = new CodeCache.Workspace(new Decoder(c.cpuid.features()));
        codeCache.dropAll();
    }

    /** See {@link CodeCache#dropCold}. */
    public void dropCold() {
        codeCache.dropCold();
    }

    /**
     * Lets go of blocks that were invalidated. Any thread may call: a lost entry is found again.
     */
    public void forgetDead() {
        for (int k = 0; k < CACHE; k++) {
            Block b = cache[k];
            if (b != null && !b.valid) {
                cache[k] = null;
            }
        }
    }

    /** Runs until something needs the caller. */
    public VcpuExit run() {
        if (c.instructions != instructionsAtStop) {
            steppingOver = -1;
        }
        while (true) {
            try {
                if (atBreakpoint) {
                    atBreakpoint = false;
                    VcpuExit exit = step();
                    if (exit != null) {
                        return exit;
                    }
                } else if (c.attention != 0 || c.halted || c.waitForSipi) {
                    VcpuExit exit = attend();
                    if (exit != null) {
                        return exit;
                    }
                }
                if (c.attention != 0) {
                    // Traps and interrupts come before a fault of the next fetch (SDM volume 3,
                    // 6.9).
                    continue;
                }
                if (DebugRegisters.enabled(c)) {
                    debuggedBlocks();
                } else if (nativeCpu != null && isNative()) {
                    nativeCpu.run();
                } else {
                    blocks();
                }
            } catch (GuestException e) {
                // A fault while fetching: RIP is that of the instruction.
                try {
                    c.mem.nonCanonical = false;
                    Delivery.exception(c, e.vector, e.errorCode);
                } catch (Delivery.TripleFault t) {
                    return shutdown();
                }
            } catch (Delivery.TripleFault e) {
                return shutdown();
            } catch (LockStep.Difference e) {
                difference = e.report;
                return new VcpuExit.Failure(Objects.requireNonNull(e.getMessage()));
            }
        }
    }

    private boolean isNative() {
        return c.prefersNative && c.cpl == 3;
    }

    /** Finishes the exits from native mode. */
    private final class Fallback implements NativeCpu.Fallback {
        private static final int SYSCALL = 0x050F;

        /** The commonest exit, decoded once. */
        private @Nullable Block systemCall;

        @Override
        public Insn step() {
            long linear = c.effectiveBase[Cpu.CS] + c.rip;
            long physical = c.mem.fetch(linear);
            Block b = systemCall;
            if (b == null || !isSystemCall(physical)) {
                b = codeCache.decode(c, workspace, linear, physical, 1);
                if (c.mode64 && b.bytes == 2 && b.decoded[0].row.mnemonic.equals("SYSCALL")) {
                    systemCall = b;
                }
            }
            run(b, c.rip);
            return b.decoded[0];
        }

        private boolean isSystemCall(long physical) {
            return c.mode64
                    && c.remote == null
                    && (physical & 0xfff) != 0xfff
                    && c.shared.memory.isRam(physical, 2)
                    && c.mem.ramLoad(c.mem.ramOffset(physical), 2) == SYSCALL;
        }

        @Override
        public void block() {
            run(find(), c.rip);
        }
    }

    private VcpuExit shutdown() {
        return new VcpuExit.Shutdown("triple fault at rip 0x%x, cr3 0x%x".formatted(c.rip, c.cr3));
    }

    // ---- blocks

    private Block find() {
        Cpu c = this.c;
        long linear = c.effectiveBase[Cpu.CS] + c.rip;
        if (!c.mode64) {
            linear &= 0xffff_ffffL;
            if (Long.compareUnsigned(c.rip, c.limit[Cpu.CS] & 0xffff_ffffL) > 0) {
                throw c.gp(0);
            }
        }
        long physical = c.mem.fetch(linear);
        long key = physical << 2 | Block.sizeCode(c.codeSize);
        int x = (int) (physical ^ physical >>> 15) & CACHE - 1;
        Block b = cache[x];
        if (b != null && b.key == key && b.valid && b.secondPage < 0) {
            return b;
        }
        return findSlow(linear, physical, key, x);
    }

    private Block findSlow(long linear, long physical, long key, int x) {
        Block b = codeCache.find(key);
        if (b != null && b.secondPage >= 0) {
            long second = c.mem.fetch((linear | 0xfff) + 1 & (c.mode64 ? -1 : 0xffff_ffffL));
            if ((second & ~0xfffL) != b.secondPage) {
                b = null;
            }
        }
        if (b == null) {
            b = codeCache.decode(c, workspace, linear, physical, Integer.MAX_VALUE);
        }
        cache[x] = b;
        return b;
    }

    /** Runs blocks until attention is needed. */
    private void blocks() {
        c.depth = 0;
        blocks(false, 0, 0);
    }

    /** As {@link RegionTable.Dispatcher#until}. */
    private boolean until(long rip, long stack, boolean faulted) {
        if (faulted) {
            deliver();
        }
        while (c.attention == 0) {
            try {
                if (blocks(true, rip, stack)) {
                    return true;
                }
            } catch (GuestException e) {
                // A fault while fetching: RIP is that of the instruction.
                c.mem.nonCanonical = false;
                Delivery.exception(c, e.vector, e.errorCode);
            }
        }
        return false;
    }

    /**
     * Runs blocks until attention is needed.
     *
     * @param nested whether to stop where RIP is {@code stopRip} and RSP above {@code stack}
     * @return true if it stopped there
     */
    private boolean blocks(boolean nested, long stopRip, long stack) {
        Cpu c = this.c;
        if (nested && c.rip == stopRip && Long.compareUnsigned(c.r[Cpu.RSP], stack) > 0) {
            return true;
        }
        Block b = find();
        int generation = c.mem.fetchGeneration;

        while (c.attention == 0) {
            long start = c.rip;
            if (nested && start == stopRip && Long.compareUnsigned(c.r[Cpu.RSP], stack) > 0) {
                return true;
            }
            RegionEntry entry = b.entry;
            // Regions call semantics, without a look at who wants to know of them.
            if (entry != null && !c.passing && c.guest == null && enter(b, entry, start)) {

                if (c.attention != 0) {
                    return false;
                }
                b = find();
                generation = c.mem.fetchGeneration;
                continue;
            }
            HostEntry host = b.host;
            if (host != null && runHostCode(b, host)) {
                if (c.attention != 0 || isNative()) {
                    return false;
                }
                b = find();
                generation = c.mem.fetchGeneration;
                continue;
            }
            if (++b.count == threshold) {
                hot(b, start);
                if ((b.entry != null || b.host != null) && !c.passing) {
                    continue;
                }
            }
            c.passing = false;
            run(b, start);
            if (c.attention != 0 || isNative()) {
                return false;
            }
            long rip = c.rip;
            if (b.indirect) {
                b.went(rip - start);
            }
            if (c.mem.fetchGeneration == generation && ((rip ^ start) & ~0xfffL) == 0 && c.flat) {
                // A successor in the same page, at an offset that its key tells.
                Block s = b.successor0;
                if (s != null && s.valid && ((s.key >>> 2 ^ rip) & 0xfff) == 0) {
                    b = s;
                    continue;
                }
                s = b.successor1;
                if (s != null && s.valid && ((s.key >>> 2 ^ rip) & 0xfff) == 0) {
                    b = s;
                    continue;
                }
                s = find();
                if (s.secondPage < 0
                        && b.valid
                        && b.secondPage < 0
                        && c.mem.fetchGeneration == generation) {
                    b.successor1 = b.successor0;
                    b.successor0 = s;
                }
                b = s;
            } else {
                b = find();
                generation = c.mem.fetchGeneration;
            }
        }
        return false;
    }

    /**
     * Runs blocks while there are breakpoints or watchpoints. Machine code finds their pages in no
     * TLB, and so leaves them to the interpreter. Bytecode cannot stop behind an access, and is not
     * used.
     */
    private void debuggedBlocks() {
        Cpu c = this.c;
        c.depth = 0;
        c.prefersNative = false;
        while (c.attention == 0 && DebugRegisters.enabled(c)) {
            long start = c.rip;
            long linear = linearRip();
            // A breakpoint in DR7 comes before a fault of its instruction's fetch.
            Block b = DebugRegisters.instruction(c, linear) == 0 ? find() : null;
            if (b == null || DebugRegisters.breaksIn(c, linear, b.bytes)) {
                atBreakpoint = true;
                return;
            }
            if (hostCpu != null
                    && lockStep == null
                    && !DebugRegisters.breaksInPage(c, linear)
                    && !DebugRegisters.breaksInPage(c, linear + b.bytes - 1)) {
                if (b.host == null && ++b.count == threshold) {
                    hot(b, start);
                }
                if (b.host instanceof HostEntry host && runHostCode(b, host)) {
                    continue;
                }
            }
            run(b, start, DebugRegisters.mayTrap(c));
        }
    }

    private long linearRip() {
        return c.effectiveBase[Cpu.CS] + c.rip & (c.mode64 ? -1 : 0xffff_ffffL);
    }

    private void hot(Block b, long start) {
        HotMachineCode host = codeCache.hotMachineCode;
        if (host == null) {
            codeCache.hotBytecode.hot(c, b, start);
        } else {
            host.hot(c, b);
        }
    }

    /** Runs machine code of the host; false if it cannot be entered here. */
    private boolean runHostCode(Block b, HostEntry entry) {
        HostCpu cpu = Objects.requireNonNull(hostCpu);
        if (!entry.region().runs(entry.part())) {
            b.host = null;
            b.count = 0;
            return false;
        }
        LockStep l = lockStep;
        int result =
                l != null && c.guest == null && l.due(entry.region())
                        ? l.run(code(b, entry, cpu), c.rip)
                        : run(b, entry, cpu);
        if (result == Region.FAULTED) {
            deliver();
        }
        return result != HostCpu.REFUSED;
    }

    private static int run(Block b, HostEntry entry, HostCpu cpu) {
        return cpu.run(entry.region(), entry.part(), b.secondPage < 0 ? b.physical() : -1);
    }

    /** For the lock-step check. */
    private LockStep.Code code(RegionEntry entry) {
        Region r = entry.region();
        return new LockStep.Code(
                r,
                linear -> entry.at(c, linear),
                () -> entry.run(c),
                () -> description("region", r.physical(), r.size()));
    }

    /** For the lock-step check of machine code. */
    private LockStep.Code code(Block b, HostEntry entry, HostCpu cpu) {
        return new LockStep.Code(
                entry.region(),
                linear -> b.host == entry && c.mem.fetchQuietly(linear) == b.physical(),
                () -> run(b, entry, cpu),
                () -> description("machine code", b.physical(), entry.region().size()));
    }

    private static String description(String what, long physical, int size) {
        return "%s at physical 0x%x, %d instructions".formatted(what, physical, size);
    }

    /** Runs translated code; false if it cannot be entered here. */
    private boolean enter(Block b, RegionEntry entry, long start) {
        Cpu c = this.c;
        if (!entry.at(c, start)) {
            if (!entry.valid()) {
                b.entry = null;
                b.count = 0;
            }
            return false;
        }
        LockStep l = lockStep;
        int result = l != null && l.due(entry.region()) ? l.run(code(entry), start) : entry.run(c);
        c.running = null;
        if (result == Region.FAULTED) {
            deliver();
        }
        return true;
    }

    /** Delivers the fault that translated code ended with. */
    private void deliver() {
        deliver(Objects.requireNonNull(c.faulted));
    }

    private void deliver(Insn faulted) {
        GuestException e = c.lastFault();
        DebugRegisters.forgetHits(c, heldTraps);
        Delivery.exception(c, vector(c, faulted, e.vector), e.errorCode);
    }

    /** Runs one block from its start at RIP {@code start}. */
    private void run(Block b, long start) {
        run(b, start, false);
    }

    private void run(Block b, long start, boolean mayTrap) {
        Cpu c = this.c;
        c.r[Cpu.BLOCK_RIP] = start;
        c.rip = start + b.bytes & c.ripMask;
        if (c.cpl == 3) {
            c.counters.userInstructions += b.decoded.length;
        }
        int done = mayTrap ? BlockLoop.runUntilTrap(c, b) : BlockLoop.run(c, b);
        if (done >= BlockLoop.FAULTED) {
            ended(b, start, done);
            return;
        }
        c.instructions += done;
        c.counters.interpreted += done;
    }

    /** Ends a block before its last instruction. */
    private void ended(Block b, long start, int how) {
        Cpu c = this.c;
        int done = how & BlockLoop.FAULTED - 1;
        c.instructions += done;
        c.counters.interpreted += done;
        Insn i = b.decoded[done];
        c.rip = start + i.offset & c.ripMask;
        if ((how & BlockLoop.FAULTED) != 0) {
            deliver(i);
        }
    }

    /** The vector of a fault in {@code i}: non-canonical stack addresses are #SS, not #GP. */
    static int vector(Cpu c, Insn i, int vector) {
        if (c.mem.nonCanonical) {
            c.mem.nonCanonical = false;
            boolean stackOnly = usesStack(i) && (!i.mem || canonical(c, i));
            boolean ofStack = stackOnly || i.mem && i.segment == Cpu.SS;
            if (vector == 13 && ofStack) {
                return 12;
            }
        }
        return vector;
    }

    private static boolean usesStack(Insn i) {
        String m = i.row.mnemonic;
        return m.startsWith("PUSH")
                || m.equals("POP")
                || m.startsWith("POPF")
                || m.startsWith("POPA")
                || m.startsWith("CALL")
                || m.startsWith("RET")
                || m.startsWith("ENTER")
                || m.startsWith("LEAVE");
    }

    /** Whether the memory operand itself is at a canonical address. */
    private static boolean canonical(Cpu c, Insn i) {
        long linear = c.effectiveBase[i.segment] + i.effectiveAddress(c);
        int shift = (c.cr4 & 1 << 12) != 0 ? 7 : 16;
        return linear << shift >> shift == linear;
    }

    // ---- attention

    /** What a vCPU does even if it is halted or waits for SIPI. */
    private static final int WORK =
            Cpu.ATTENTION_KICK | Cpu.ATTENTION_INIT | Cpu.ATTENTION_SIPI | Cpu.ATTENTION_RESTORED;

    /** True if {@link #run} would do more than return Halted; any thread may ask. */
    public boolean hasWork() {
        int a = c.attention;
        if (!c.halted && !c.waitForSipi) {
            return true;
        }
        if ((a & WORK) != 0) {
            return true;
        }
        if (c.waitForSipi) {
            return false;
        }
        return (a & Cpu.ATTENTION_NMI) != 0 && !c.nmiBlocked && c.gif || c.acceptsInterrupt();
    }

    /** Between two instructions: arranges to record the next write to each page, if requested. */
    public void noteWrites() {
        if ((c.attention & Cpu.ATTENTION_WRITES) != 0) {
            c.mem.flushWrites();
            c.unattend(Cpu.ATTENTION_WRITES);
        }
    }

    private @Nullable VcpuExit attend() {
        Cpu c = this.c;
        int a = c.attention;
        if ((a & Cpu.ATTENTION_EXCLUSIVE) != 0) {
            c.shared.exclusive.pause(c);
        }
        if ((a & Cpu.ATTENTION_PAGES) != 0) {
            Objects.requireNonNull(c.remote).poll();
        }
        if ((a & Cpu.ATTENTION_INIT) != 0) {
            c.unattend(Cpu.ATTENTION_INIT);
            Reset.init(c);
            c.interrupts.init();
        }
        if ((a & Cpu.ATTENTION_SIPI) != 0) {
            c.unattend(Cpu.ATTENTION_SIPI);
            if (c.waitForSipi) {
                Reset.startup(c, c.sipiVector);
            }
        }
        if ((a & Cpu.ATTENTION_MAPPING) != 0) {
            c.unattend(Cpu.ATTENTION_MAPPING);
            c.mem.flushAll();
        }
        if ((a & Cpu.ATTENTION_FETCHES) != 0) {
            c.unattend(Cpu.ATTENTION_FETCHES);
            c.mem.flushFetches();
        }
        noteWrites();
        JvmCompilers.look(c);
        if (codeCache.hotMachineCode instanceof HotMachineCode host) {
            host.releaseIfRequested(c);
        }
        if (!busy && (c.instructions > BUSY || c.counters.userInstructions > BUSY_USER)) {
            becomeBusy();
        }
        if (nativeCpu != null) {
            nativeCpu.review();
        }
        if ((a & Cpu.ATTENTION_SAMPLE) != 0) {
            c.unattend(Cpu.ATTENTION_SAMPLE);
            c.sampler.run();
        }
        if ((a & Cpu.ATTENTION_CODE) != 0) {
            c.unattend(Cpu.ATTENTION_CODE);
        }
        if (c.watched instanceof Watchpoint watched) {
            return stopAt(watched);
        }
        if ((a & Cpu.ATTENTION_KICK) != 0) {
            if (!isOutOfGuests()) {
                return step();
            }
            c.unattend(Cpu.ATTENTION_KICK);
            return KICKED;
        }
        if ((a & Cpu.ATTENTION_RESTORED) != 0) {
            c.unattend(Cpu.ATTENTION_RESTORED);
            Restored.begin(c);
        }
        if (c.waitForSipi) {
            return HALTED;
        }
        if ((a & Cpu.ATTENTION_SECOND_NMI) != 0 && (c.nmiBlocked || !c.gif)) {
            c.unattend(Cpu.ATTENTION_SECOND_NMI);
        }
        if (c.pendingDebug != 0 && !c.debugShadow) {
            long hit = c.pendingDebug;
            c.pendingDebug = 0;
            DebugRegisters.deliver(c, hit);
        }
        if (c.halted) {
            c.interruptShadow = false;
        } else if (c.interruptShadow && (a & Cpu.ATTENTION_DEBUG) == 0) {
            // STI may be long past: one instruction more before the interrupt does no harm.
            return step();
        }
        if (!c.interruptShadow) {
            if ((a & Cpu.ATTENTION_NMI) != 0 && !c.nmiBlocked && c.gif) {
                if (c.guest == null || !c.guest.leaves(c, GuestMode.NMI)) {
                    c.takeNmi();
                    Delivery.nmi(c);
                }
            }
            c.unattend(Cpu.ATTENTION_INTERRUPT);
            if (c.acceptsInterrupt()) {
                interrupt();
                c.attend(Cpu.ATTENTION_INTERRUPT);
            }
        }
        if (c.halted) {
            return HALTED;
        }
        if ((isNative() || c.cpl == 3 && hostCpu != null)
                && !singleStep
                && !isDebugged()
                && !DebugRegisters.enabled(c)) {
            // The return from a page fault has set RF, which means nothing without breakpoints.
            c.systemFlags &= ~Flags.RF;
            c.unattend(Cpu.ATTENTION_DEBUG);
        }
        // A blocked NMI stays latched in attention, so continue by single instructions.
        if ((c.attention & (Cpu.ATTENTION_DEBUG | Cpu.ATTENTION_NMI)) != 0) {
            return step();
        }
        return null;
    }

    /** Spends memory on speed, which a VM that does little should not pay for. */
    private void becomeBusy() {
        busy = true;
        HostCode code = c.shared.hostCode;
        if (code != null) {
            code.useHugePages();
            c.mem.useHugePages();
        }
    }

    /** Takes an interrupt that can be taken. */
    private void interrupt() {
        if (c.shared.unseenWrites) {
            // It may report a finished transfer, or wake a thread that has waited for one.
            c.mem.flushFetches();
        }
        GuestMode g = c.guest;
        if (g != null && g.interrupt(c)) {
            return;
        }
        int vector = c.interrupts.acknowledge();
        if (vector >= 0) {
            c.halted = false;
            Delivery.interrupt(c, vector);
        }
    }

    /**
     * Whether the vCPU is where a state describes all of it: it runs no guest of its guest, and the
     * hypervisor there takes interrupts again. If not, it comes closer to that.
     */
    private boolean isOutOfGuests() {
        GuestMode g = c.guest;
        if (g != null) {
            g.leaveNow(c);
        }
        if (c.gif || c.halted || --patience < 0) {
            patience = PATIENCE;
            return true;
        }
        return false;
    }

    /** Runs one instruction with everything that is looked at only around single instructions. */
    private @Nullable VcpuExit step() {
        Cpu c = this.c;
        long[] stops = c.breakpoints;
        long linear = linearRip();
        if (stops.length != 0 && steppingOver != c.rip) {
            for (long s : stops) {
                if (s == linear) {
                    return stop(DEBUG);
                }
            }
        }
        steppingOver = -1;
        if ((c.systemFlags & Flags.RF) == 0) {
            // MOV SS holds back traps, not this fault, which then tells of both.
            long hit = DebugRegisters.instruction(c, linear);
            if (hit != 0) {
                hit |= c.pendingDebug;
                c.pendingDebug = 0;
                DebugRegisters.deliver(c, hit);
                return null;
            }
        }
        c.interruptShadow = false;
        c.debugShadow = false;
        c.systemFlags &= ~Flags.RF;
        boolean trap = (c.systemFlags & Flags.TF) != 0;
        long before = c.instructions;
        if (!c.mode64 && Long.compareUnsigned(c.rip, c.limit[Cpu.CS] & 0xffff_ffffL) > 0) {
            throw c.gp(0);
        }
        Block b = codeCache.decode(c, workspace, linear, c.mem.fetch(linear), 1);
        heldTraps = c.pendingDebug;
        run(b, c.rip);
        heldTraps = 0;
        if (linearRip() == linear
                && repeats(b.decoded[0])
                && DebugRegisters.instruction(c, linear) != 0) {
            // The further iterations do not hit the breakpoint again (SDM volume 3, 18.3.1.1).
            c.rflags(c.rflags() | Flags.RF);
        }
        // No trap after an instruction that faulted or was an interrupt itself, and none for
        // MOV SS: that of the next instruction tells of both.
        if (trap
                && !c.debugShadow
                && c.instructions != before
                && ((c.systemFlags & Flags.TF) != 0 || !entersHandler(b.decoded[0]))) {
            c.pendingDebug |= DebugRegisters.SINGLE_STEP;
        }
        if (c.watched instanceof Watchpoint watched) {
            return stopAt(watched);
        }
        if (singleStep) {
            return stop(DEBUG);
        }
        if ((c.systemFlags & Flags.RF) == 0 && !isDebugged()) {
            c.unattend(Cpu.ATTENTION_DEBUG);
        }
        return null;
    }

    private VcpuExit stopAt(Watchpoint watched) {
        c.watched = null;
        return stop(new VcpuExit.Watched(watched));
    }

    /** Records a debug stop: a resume skips a breakpoint here, even if a kick comes first. */
    private VcpuExit stop(VcpuExit exit) {
        steppingOver = c.rip;
        instructionsAtStop = c.instructions;
        return exit;
    }

    /** Whether the guest's own state, apart from RF, calls for single instructions. */
    private boolean isDebugged() {
        return (c.systemFlags & Flags.TF) != 0 || c.pendingDebug != 0 || c.interruptShadow;
    }

    private static boolean entersHandler(Insn i) {
        return i.row.mnemonic.startsWith("INT") || i.row.mnemonic.equals("SYSCALL");
    }

    private static boolean repeats(Insn i) {
        return i.row.semantics.startsWith("Strings.") || i.row.semantics.startsWith("InOut.");
    }
}
