package io.queztl.machine.cpu;

import io.queztl.machine.state.Snapshottable;
import java.util.List;

/**
 * One virtual processor. {@link #run}, the state methods and the debugger's methods are called by
 * its own thread, or by another while it does not run; {@link #kick} and {@link #hasWork} by any
 * thread.
 */
public interface Vcpu extends Snapshottable<CpuState> {
    /** 0 for the bootstrap processor. */
    int index();

    /** Runs guest code until something needs the caller. */
    VcpuExit run();

    /** Makes a running or the next {@link #run} return {@link VcpuExit.Kicked} soon. */
    void kick();

    /**
     * False if {@link #run} would only return {@link VcpuExit.Halted} again. When an interrupt, or
     * another vCPU, changes this, the thread that called {@link #run} last is unparked.
     */
    boolean hasWork();

    /**
     * Translates a guest-linear address as a supervisor data read would, without side effects.
     *
     * @return the guest-physical address, or -1 if it is not mapped
     */
    long translate(long linear);

    /** Replaces the debugger's breakpoints (linear addresses). */
    void breakpoints(long[] addresses);

    /** Replaces the debugger's watchpoints; after an access {@link #run} returns its exit. */
    void watchpoints(List<Watchpoint> watchpoints);

    /** If set, {@link #run} returns {@link VcpuExit.Debug} after one instruction. */
    void singleStep(boolean on);
}
