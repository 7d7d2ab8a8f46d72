package io.queztl.emulator.instrumentation;

/**
 * One vCPU's counters. They are plain fields that only its thread writes, on slow paths; other
 * threads may read stale values while it runs.
 */
public final class Counters {
    /** Instructions that the interpreter ran; all others were translated. */
    public long interpreted;

    /** Basic blocks decoded for the cache. */
    public long decodedBlocks;

    /** Instructions in them. */
    public long decodedInstructions;

    /** Instructions of user mode that were interpreted or translated, and those decoded. */
    public long userInstructions, userDecoded;

    /** Pages whose machine code an earlier process had translated. */
    public long storedRegions;

    /** SYSCALL instructions. */
    public long systemCalls;

    /** Stretches of user code that ran natively, and the nanoseconds that they took. */
    public long nativeStretches, nativeNanos;

    /**
     * Stretches that ended at a page that only the sandbox lacked; orders to map and unmap pages.
     */
    public long nativeMisses, nativeOrders;

    /** Times that a sandboxed process has ended unexpectedly. */
    public long sandboxesLost;

    /** TLB entries made for loads (index 0) and stores (1); each is a page walk. */
    public final long[] fills = new long[2];

    /** TLB entries made for instruction fetches. */
    public long fetchFills;

    /** Exceptions by vector, the nested ones not counted. */
    public final long[] faults = new long[32];

    /** External interrupts. */
    public long interrupts;

    /** NMIs. */
    public long nmis;

    /** Accesses to I/O ports. */
    public long ports;

    /** Accesses to memory-mapped devices, the local APIC among them. */
    public long devices;

    /** Times that the vCPU's thread left guest code, by {@link Exit}. */
    public final long[] exits = new long[Exit.values().length];

    /** Why a vCPU's thread left guest code. */
    public enum Exit {
        /** Another thread asked for it. */
        KICKED,
        /** HLT, or the wait for SIPI. */
        HALTED,
        /** Triple fault. */
        SHUTDOWN,
        /** Breakpoint or single step. */
        DEBUG,
        /** The CPU could not continue. */
        FAILURE
    }

    /** Counts an exception. */
    public void fault(int vector) {
        faults[vector & 31]++;
    }
}
