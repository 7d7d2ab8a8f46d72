package io.queztl.emulator;

import io.queztl.emulator.apic.VcpuSignals;
import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.cpu.StateCodec;
import io.queztl.emulator.instrumentation.Events;
import io.queztl.emulator.interpret.HotCodeList;
import io.queztl.emulator.interpret.Interpreter;
import io.queztl.emulator.nativemode.NativeCpu;
import io.queztl.emulator.nativemode.NativeMode;
import io.queztl.emulator.ops.Hypercalls;
import io.queztl.emulator.ops.StealTime;
import io.queztl.machine.cpu.CpuState;
import io.queztl.machine.cpu.Feature;
import io.queztl.machine.cpu.Vcpu;
import io.queztl.machine.cpu.VcpuExit;
import io.queztl.machine.cpu.Watchpoint;
import java.util.List;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/** A vCPU of the software accelerator. */
final class SoftwareVcpu implements Vcpu, VcpuSignals {
    /** A vCPU that has not halted for this long is busy. */
    private static final long BUSY_NANOS = 100_000_000;

    private final Cpu cpu;
    private final Interpreter interpreter;

    /** Its thread is in {@link #run}. */
    private volatile boolean runs;

    /** When it last woke from HLT, in a distributed VM. */
    private volatile long wokeAt = System.nanoTime();

    SoftwareVcpu(Cpu cpu) {
        this(cpu, NativeMode.OFF);
    }

    SoftwareVcpu(Cpu cpu, NativeMode mode) {
        this.cpu = cpu;
        this.interpreter = new Interpreter(cpu, mode);
    }

    /** Runs its user code natively, or null. */
    @Nullable NativeCpu nativeCpu() {
        return cpu.nativeCpu;
    }

    /** For {@link SoftwareAccelerator#check} only. */
    Interpreter interpreter() {
        return interpreter;
    }

    @Override
    public int index() {
        return cpu.index;
    }

    @Override
    public VcpuExit run() {
        cpu.thread = Thread.currentThread();
        // First this, then a look at attention: so either we see the request, or it sees us.
        runs = true;
        cpu.shared.exclusive.enter(cpu);
        try {
            interpreter.noteWrites();
            StealTime.markHalted(cpu, false);
            if (cpu.halted) {
                Hypercalls.unhalt(cpu);
                if (cpu.remote != null) {
                    wokeAt = System.nanoTime();
                }
            }
            VcpuExit exit = Events.run(cpu.index, interpreter::run);
            if (cpu.halted) {
                StealTime.markHalted(cpu, true);
            }
            cpu.counters.exits[Events.kind(exit).ordinal()]++;
            return exit;
        } finally {
            cpu.shared.exclusive.leave(cpu);
            runs = false;
        }
    }

    /** The translated code of the VM, which all vCPUs share. */
    HotCodeList hotCode() {
        return new HotCodeList(cpu);
    }

    /** Requests that the next write to each page is recorded; see {@link #notesWrites}. */
    void noteWrites() {
        cpu.attend(Cpu.ATTENTION_WRITES);
    }

    /** True if {@link #noteWrites} has taken effect, so that no further write is missed. */
    boolean notesWrites() {
        return !runs || (cpu.attention & Cpu.ATTENTION_WRITES) == 0;
    }

    @Override
    public void kick() {
        cpu.attend(Cpu.ATTENTION_KICK);
    }

    @Override
    public boolean hasWork() {
        return cpu.halted && cpu.unhalted && !cpu.waitForSipi || interpreter.hasWork();
    }

    @Override
    public CpuState state() {
        return StateCodec.save(cpu);
    }

    @Override
    public void restore(CpuState state) {
        Set<Feature> before = cpu.cpuid.features();
        StateCodec.restore(cpu, state);
        if (!cpu.cpuid.features().equals(before)) {
            interpreter.decodeAnew();
        }
    }

    @Override
    public long translate(long linear) {
        return cpu.mem.probe(linear);
    }

    @Override
    public void breakpoints(long[] addresses) {
        interpreter.breakpoints(addresses);
    }

    @Override
    public void watchpoints(List<Watchpoint> watchpoints) {
        interpreter.watchpoints(watchpoints);
    }

    @Override
    public void singleStep(boolean on) {
        interpreter.singleStep(on);
    }

    /** Makes the vCPU check its attention bits, even if it is halted. */
    private void signal(int attention) {
        cpu.attend(attention);
        Thread thread = cpu.thread;
        if (thread != Thread.currentThread()) {
            LockSupport.unpark(thread);
        }
    }

    @Override
    public void interruptChanged() {
        signal(Cpu.ATTENTION_INTERRUPT);
    }

    @Override
    public void unhalt() {
        Hypercalls.kick(cpu);
    }

    @Override
    public boolean prefersFewTicks() {
        // A stale privilege level only moves one interrupt.
        return cpu.remote != null
                && runs
                && cpu.cpl == 3
                && System.nanoTime() - wokeAt > BUSY_NANOS;
    }

    @Override
    public void nmi() {
        cpu.raiseNmi();
        LockSupport.unpark(cpu.thread);
    }

    @Override
    public void initSignal() {
        // An earlier SIPI must not start the vCPU after this INIT.
        cpu.unattend(Cpu.ATTENTION_SIPI);
        signal(Cpu.ATTENTION_INIT);
    }

    @Override
    public void startup(int vector) {
        cpu.sipiVector = vector;
        signal(Cpu.ATTENTION_SIPI);
    }
}
