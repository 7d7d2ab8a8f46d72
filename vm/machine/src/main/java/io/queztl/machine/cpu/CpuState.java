package io.queztl.machine.cpu;

import io.queztl.machine.state.Bytes;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The architectural state of one vCPU, in an accelerator-independent form, so that a snapshot taken
 * under one accelerator resumes under another. Two states with equal content are equal.
 *
 * @param cpuid the CPUID results: a guest must find what it was offered wherever it is restored
 * @param general the general registers
 * @param rip the next instruction
 * @param rflags all of RFLAGS
 * @param segments segment registers and descriptor tables
 * @param control the control registers
 * @param debug the debug registers
 * @param tsc the time stamp counter
 * @param msrs model-specific registers by number, except those stored in other components
 * @param xsave the x87, SSE and AVX state and PKRU as the standard (not compacted) XSAVE image; see
 *     {@link XsaveLayout}
 * @param events the CPU's pending events
 */
public record CpuState(
        List<CpuidLeaf> cpuid,
        GeneralRegisters general,
        long rip,
        long rflags,
        SegmentRegisters segments,
        ControlRegisters control,
        DebugState debug,
        TimeStampCounter tsc,
        SortedMap<Integer, Long> msrs,
        Bytes xsave,
        Events events) {
    /** Keeps its own copies. */
    public CpuState {
        cpuid = List.copyOf(cpuid);
        msrs = Collections.unmodifiableSortedMap(new TreeMap<>(msrs));
    }

    /** Returns a copy with new values for the registers that a debugger can set. */
    public CpuState with(GeneralRegisters newGeneral, long newRip, long newRflags) {
        return new CpuState(
                cpuid,
                newGeneral,
                newRip,
                newRflags,
                segments,
                control,
                debug,
                tsc,
                msrs,
                xsave,
                events);
    }

    /** Returns a copy with other pending events. */
    public CpuState with(Events newEvents) {
        return new CpuState(
                cpuid, general, rip, rflags, segments, control, debug, tsc, msrs, xsave, newEvents);
    }

    /** What the last instruction holds back until after the next one (SDM volume 3, 6.8.3). */
    public enum Shadow {
        /** Nothing. */
        NONE,
        /** It was STI: no interrupts. */
        STI,
        /** It was MOV SS or POP SS: no interrupts and no debug traps. */
        MOV_SS
    }

    /**
     * @param halted in HLT
     * @param waitForSipi after INIT, before SIPI
     * @param initPending an INIT has come and was not acted upon
     * @param startupVector vector of a SIPI that has come and was not acted upon, or -1
     * @param nmiPending an NMI was latched
     * @param nmiBlocked between NMI delivery and IRET
     * @param shadow what the last instruction holds back
     * @param inFlight the event whose handler is entered next
     * @param unhalted another vCPU has asked by KVM_HC_KICK_CPU that this one's HLT ends, and it
     *     has not been in HLT since
     */
    public record Events(
            boolean halted,
            boolean waitForSipi,
            boolean initPending,
            int startupVector,
            boolean nmiPending,
            boolean nmiBlocked,
            Shadow shadow,
            EventInFlight inFlight,
            boolean unhalted) {
        /** Nothing is on its way, and the CPU runs. */
        public static final Events NONE =
                new Events(
                        false,
                        false,
                        false,
                        -1,
                        false,
                        false,
                        Shadow.NONE,
                        EventInFlight.NONE,
                        false);

        /** Returns a copy with another in-flight event, whose handler is entered next. */
        public Events with(EventInFlight newInFlight) {
            return new Events(
                    halted,
                    waitForSipi,
                    initPending,
                    startupVector,
                    nmiPending,
                    nmiBlocked,
                    shadow,
                    newInFlight,
                    unhalted);
        }
    }
}
