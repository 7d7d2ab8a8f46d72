package io.queztl.emulator.nativemode;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.cpu.CpuidTable;
import io.queztl.emulator.cpu.Flags;
import io.queztl.emulator.decode.Insn;
import io.queztl.emulator.mmu.Mmu;
import io.queztl.emulator.ops.DebugRegisters;
import io.queztl.linux.HostLoad;
import io.queztl.linux.LinuxException;
import io.queztl.linux.Log;
import io.queztl.machine.cpu.Feature;
import io.queztl.machine.memory.RamFile;
import io.queztl.machine.memory.SecondStage;
import java.util.EnumSet;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * Runs a vCPU's user code natively, one stretch at a time: from a return to user mode until the
 * next system call, fault or interrupt. It sets {@link Cpu#prefersNative}; the interpreter then
 * calls {@link #run} whenever the vCPU is in user mode.
 *
 * <p>The vCPU's thread uses it, or another thread while that is paused, except where a method says
 * otherwise.
 */
public final class NativeCpu implements AutoCloseable {
    /** How the interpreter finishes an exit. */
    public interface Fallback {
        /** Interprets one instruction, without marking its page as code, and returns it. */
        Insn step();

        /** Interprets a basic block. */
        void block();
    }

    /** PAE and FSGSBASE set; LA57 clear. */
    private static final long CR4_MASK = 1 << 5 | 1 << 16 | 1 << 12, CR4_NEEDED = 1 << 5 | 1 << 16;

    private static final long EFER_NXE = 1 << 11;

    /** The flags above the arithmetic ones that a stretch may start with, and that it must. */
    private static final int FREE_FLAGS = Flags.DF | Flags.ID, NEEDED_FLAGS = Flags.IF | 2;

    private static final int ERROR_WRITE = 2, ERROR_FETCH = 16;

    /** The most blocks that are interpreted in a page with sensitive instructions. */
    private static final int MAX_BLOCKS = 64;

    /**
     * The savings in nanoseconds that justify the start of a sandbox, and copying a MiB of RAM that
     * was restored from a snapshot.
     */
    private static final long START_NANOS = 20_000_000, MIB_NANOS = 30_000;

    private static final long UNUSED_NANOS = 30_000_000_000L;

    private final Cpu c;
    private final RamFile ram;
    private final Fallback fallback;
    private final boolean always;
    private final Predictor predictor;
    private final GuestTables guest;
    private final AtomicReference<@Nullable SandboxProcess> running = new AtomicReference<>();

    private volatile @Nullable ShadowSpaces spaces;

    private final StartAttempts attempts = new StartAttempts(System.nanoTime());

    private final Polling polling;
    private final CodeStores codeStores = new CodeStores();

    /** The process whose executor may be polling. */
    private @Nullable SandboxProcess polled;

    /** What native mode would have saved since the last sandbox was closed. */
    private long missedNanos;

    /** The count of stretches, and when it was first seen to have that value. */
    private long stretchesSeen = -1, usedAt;

    /** The root that the predictor has selected. */
    private long root;

    /** The fault that the guest's kernel is handling, whose page is mapped on the return. */
    private long pendingAddress, pendingRoot;

    private int pendingAccess;

    /** The CPUID table that {@link #hasAllFeatures} has checked, and its result. */
    private @Nullable CpuidTable checked;

    private boolean complete;

    /** For a vCPU whose RAM is a file. */
    public NativeCpu(Cpu c, RamFile ram, NativeMode mode, Fallback fallback) {
        this.c = c;
        this.ram = ram;
        this.fallback = fallback;
        always = mode == NativeMode.ALWAYS || mode == NativeMode.POLLED;
        predictor = new Predictor(c.counters);
        guest = new GuestTables(c);
        polling =
                new Polling(
                        mode == NativeMode.POLLED ? () -> 1 : () -> HostLoad.freeCpus().orElse(-1));
    }

    // ---- deciding

    /** Decides anew for the current address space; to be called at each interrupt and fault. */
    public void review() {
        if (spaces != null && c.halted) {
            closeIfUnused(System.nanoTime());
        }
        missedNanos += predictor.review();
        decide();
    }

    /** Ends the sandboxed processes if none has run for a while, to free their memory. */
    private void closeIfUnused(long now) {
        if (c.counters.nativeStretches != stretchesSeen) {
            stretchesSeen = c.counters.nativeStretches;
            usedAt = now;
        } else if (now - usedAt > UNUSED_NANOS) {
            close();
        }
    }

    private void decide() {
        c.prefersNative =
                !attempts.isRefused()
                        && (always
                                || predictor.prefersNative()
                                        && (spaces != null || missedNanos > START_NANOS));
    }

    /** Whether the host's CPU would run user code as the vCPU does in its present state. */
    private boolean isOrdinaryUserMode() {
        Cpu c = this.c;
        int[] selector = c.selector;
        return c.mode64
                && selector[Cpu.CS] == StubLayout.USER_CODE
                && selector[Cpu.SS] == StubLayout.USER_STACK
                && (selector[Cpu.DS] | selector[Cpu.ES] | selector[Cpu.FS] | selector[Cpu.GS]) == 0
                && (c.systemFlags & ~FREE_FLAGS) == NEEDED_FLAGS
                && (c.cr4 & CR4_MASK) == CR4_NEEDED
                && (c.efer & EFER_NXE) != 0
                && c.sseTrap == 0
                && !c.avxForbidden()
                && c.guest == null
                && !DebugRegisters.enabled(c)
                && hasAllFeatures()
                && !guest.usesGib(StubLayout.BASE);
    }

    /** A guest with an older CPU model expects #UD from instructions that the host would run. */
    private boolean hasAllFeatures() {
        if (checked != c.cpuid) {
            checked = c.cpuid;
            Set<Feature> missing = EnumSet.copyOf(CpuidTable.max().features());
            missing.remove(Feature.PCID);
            complete = c.cpuid.features().containsAll(missing);
        }
        return complete;
    }

    /** Whether another process may access guest RAM by its file, unobserved. */
    private boolean ramIsShareable() {
        SecondStage stage = c.shared.memory.secondStage();
        if (stage.dirtyLogging() || stage.hasAbsentPages()) {
            return false;
        }
        // Pages of other nodes arrive even while the VM is paused for settling.
        if (!ram.live()
                && c.remote == null
                && (always || missedNanos > (c.shared.memory.bootBytes() >> 20) * MIB_NANOS)) {
            ram.requestSettling();
        }
        return ram.live();
    }

    // ---- running

    /**
     * Runs one stretch, or clears {@link Cpu#prefersNative} until the next {@link #review}.
     *
     * @throws GuestException a fault to deliver
     */
    public void run() {
        ShadowSpaces all = isOrdinaryUserMode() && ramIsShareable() ? open() : null;
        if (all == null) {
            c.prefersNative = false;
            return;
        }
        try {
            ShadowSpace space = all.current();
            if (space.process.clock.covers(c.rip)) {
                interpret(space);
            } else if (prepare(space) && !space.isOutdated()) {
                stretch(space, all.sandbox.stub);
            }
        } catch (SandboxException e) {
            c.counters.sandboxesLost++;
            close();
            if (!always) {
                attempts.lost(System.nanoTime());
            }
        }
    }

    private @Nullable ShadowSpaces open() {
        if (spaces == null && attempts.isDue(System.nanoTime())) {
            try {
                spaces = new ShadowSpaces(c, guest, ram.descriptor());
                attempts.succeeded();
            } catch (SandboxException | LinuxException e) {
                attempts.failed(e, System.nanoTime());
                missedNanos = 0;
                // Formatting a warning opens files, which fails in a shortage.
                if (always && attempts.isRefused()) {
                    Log.warn(NativeCpu.class, "user code cannot run natively: " + e.getMessage());
                } else {
                    Log.debug(NativeCpu.class, "user code cannot run natively", e);
                }
            }
        }
        return spaces;
    }

    /** Brings the mappings up to date; false if the address space returns to the translator. */
    private boolean prepare(ShadowSpace space) {
        if (!space.synchronize()) {
            space.clear();
            predictor.forget();
            decide();
            return false;
        }
        if (pendingAccess != 0 && pendingRoot == space.root) {
            space.map(pendingAddress, pendingAccess);
            pendingAccess = 0;
        }
        if (!space.process.carryOutOrders()) {
            space.clear();
            predictor.giveUp();
            c.prefersNative = false;
            return false;
        }
        return true;
    }

    private void stretch(ShadowSpace space, Stub stub) {
        SandboxProcess process = space.process;
        UserRegisters registers = process.registers;
        registers.send(c);
        process.time.send(c);
        long start = System.nanoTime();
        if (predictor.needsCosts(start)) {
            predictor.costs(HostCosts.measure(stub, process));
            return;
        }
        if (polling.isActive()) {
            executePolled(process, start);
        } else if (!execute(process)) {
            return;
        }
        long nanos = process.cpuNanos(System.nanoTime() - start);
        boolean wasPolled = polling.isActive();
        if (c.remote == null) {
            polling.ran(nanos);
        }
        long orders = process.takeOrdersDone();
        c.counters.nativeStretches++;
        c.counters.nativeNanos += nanos;
        c.counters.nativeOrders += orders;
        c.interruptShadow = false;
        Exits.Next next = Exits.finish(c, space, stub);
        int rights = 0;
        int access = 0;
        long address = registers.faultAddress();
        if (next == Exits.Next.MAP) {
            int error = registers.errorCode();
            access =
                    (error & ERROR_FETCH) != 0
                            ? HostAbi.EXECUTE
                            : (error & ERROR_WRITE) != 0 ? HostAbi.WRITE : HostAbi.READ;
            if (access == HostAbi.WRITE && isPatch(space, address)) {
                access = 0; // The interpreter makes this one store, and the page stays executable.
            } else {
                rights = map(space, address, access);
            }
        }
        boolean sensitive = access == HostAbi.EXECUTE && (rights & ShadowSpace.SENSITIVE) != 0;
        // If nothing had to be mapped, the fault has another reason, and would come again.
        boolean mapped = (rights & access) != 0 && process.hasOrders();
        // Code in a page that only the sandbox cannot have, such as a global one under Xen, ends
        // a stretch with each instruction. It is not new to the translator.
        boolean newCode =
                access == HostAbi.EXECUTE
                        && !sensitive
                        && (rights != 0 || c.mem.probe(address) == -1);
        predictor.ran(start, nanos, orders, process.time.count(), wasPolled, newCode);
        decide();
        if (mapped) {
            c.counters.nativeMisses++;
        } else if (sensitive) {
            interpretPage(address);
        } else if (next != Exits.Next.CONTINUE) {
            if (access != 0) {
                pendingAddress = address;
                pendingAccess = access;
                pendingRoot = space.root;
            }
            interpret(space);
        }
    }

    /** Interprets an instruction, and those behind it that would only trap. */
    private void interpret(ShadowSpace space) {
        int steps = 0;
        do {
            long rip = c.rip;
            if (space.process.time.learn(rip, fallback.step())) {
                space.patchClock(rip);
            }
        } while (c.cpl == 3 && c.attention == 0 && space.hasTrap(c.rip) && ++steps < MAX_BLOCKS);
    }

    /** Runs guest code in the sandbox; false if the vCPU needs attention first. */
    private boolean execute(SandboxProcess process) {
        process.block(); // A kick would not hold a polling executor.

        // Either the check sees a new bit of attention, or the thread that sets it sees the
        // process.
        running.set(process);
        try {
            if (c.attention != 0) {
                return false;
            }
            process.start();
            await(process);
            return true;
        } finally {
            running.lazySet(null);
        }
    }

    /** Runs guest code on another CPU, and sleeps only if that takes long. */
    private void executePolled(SandboxProcess process, long start) {
        if (polled != null && polled != process) {
            polled.block();
        }
        polled = process;
        long limit = polling.patience(process.startPolled());
        for (int looks = 1; looks % 64 != 0 || System.nanoTime() - start < limit; looks++) {
            if (process.hasPosted()) {
                return;
            }
            Thread.onSpinWait();
        }
        polling.end();
        process.stopPolling();
        running.set(process);
        try {
            if (c.attention != 0) {
                kick();
            }
            await(process);
        } finally {
            running.lazySet(null);
        }
    }

    private void await(SandboxProcess process) {
        try {
            process.await();
        } catch (SandboxException e) {
            // Memory has moved on, and the registers are lost: the program must not resume.
            c.rip = 0;
            throw e;
        }
    }

    /**
     * Makes sure that no guest code runs in the sandbox. A program can forge the end of a polled
     * stretch, so this precedes every flush, and whatever relies on a paused vCPU.
     */
    public void settle() {
        polling.end();
        if (polled instanceof SandboxProcess process) {
            polled = null;
            process.block();
        }
    }

    private boolean isPatch(ShadowSpace space, long address) {
        long physical = guest.writablePage(address);
        return physical >= 0
                && c.remote == null
                && space.executes(address, physical)
                && codeStores.isSingle(c.rip, address);
    }

    private int map(ShadowSpace space, long address, int access) {
        long physical = access == HostAbi.WRITE ? guest.writablePage(address) : -1;
        if (physical >= 0
                && (c.shared.memory.secondStage().state(physical) & SecondStage.CODE) != 0) {
            // Otherwise each write to the page would be an exit.
            boolean _ = c.shared.codeCache.written(physical, StubLayout.PAGE);
        }
        return space.map(address, access);
    }

    private void interpretPage(long address) {
        int blocks = 0;
        do {
            fallback.block();
        } while (c.cpl == 3
                && c.attention == 0
                && ((c.rip ^ address) & Mmu.PAGE) == 0
                && ++blocks < MAX_BLOCKS);
    }

    /** Ends the present stretch soon; any thread may call. */
    public void kick() {
        SandboxProcess process = running.get() == null ? null : running.getAndSet(null);
        if (process != null) {
            process.kick();
        }
    }

    // ---- the guest's TLB flushes

    /**
     * CR3 has been written.
     *
     * @param keeps whether the translations of its PCID stay valid
     */
    public void addressSpaceChanged(boolean keeps) {
        settle();
        missedNanos += predictor.review();
        long next = c.cr3 & GuestTables.ADDRESS;
        ShadowSpaces all = spaces;
        if (next != root && c.guest == null && guest.isDismantled(root)) {
            predictor.forget();
            if (all != null) {
                all.release(root);
            }
        }
        root = next;
        predictor.select(next);
        if (all != null) {
            all.flush(c.mem.pcid(), keeps ? next : ShadowSpace.UNUSED);
        }
        decide();
    }

    /** Drops the translations of all address spaces. */
    public void flush() {
        settle();
        ShadowSpaces all = spaces;
        if (all != null) {
            all.flush();
        }
    }

    /** Drops the translations of one PCID. */
    public void flush(int pcid) {
        settle();
        ShadowSpaces all = spaces;
        if (all != null) {
            all.flush(pcid, ShadowSpace.UNUSED);
        }
    }

    /** Drops the translation of one page. */
    public void flushPage(int pcid, long linear) {
        ShadowSpaces all = spaces;
        if (all != null && linear >= 0) {
            settle();
            all.flushPage(pcid, linear);
        }
    }

    /** Drops the translations that can write to a guest-physical page. */
    public void flushWrites(long physical) {
        settle();
        ShadowSpaces all = spaces;
        if (all != null) {
            all.flushWrites(physical);
        }
    }

    /** Another node has claimed the page at an offset in RAM, or a copy of it. */
    public void losePage(long page) {
        if (spaces instanceof ShadowSpaces all) {
            all.losePage(page);
        }
    }

    /** Other nodes may have claimed any page. */
    public void loseAllPages() {
        if (spaces instanceof ShadowSpaces all) {
            all.loseAllPages();
        }
    }

    // ---- processes

    /** Returns the CPU time of the living sandboxed processes; any thread may call. */
    public long sandboxNanos() {
        ShadowSpaces all = spaces;
        return all == null ? 0 : all.sandbox.cpuNanos();
    }

    /** Ends the sandboxed processes; new ones are started when they would pay again. */
    @Override
    public void close() {
        ShadowSpaces all = spaces;
        polled = null;
        spaces = null;
        missedNanos = 0;
        c.prefersNative = false;
        if (all != null) {
            all.close();
        }
    }
}
