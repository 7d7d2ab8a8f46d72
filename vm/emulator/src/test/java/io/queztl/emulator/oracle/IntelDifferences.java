package io.queztl.emulator.oracle;

import io.queztl.testkit.oracle.CaseLayout;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Where Intel's CPUs do otherwise than AMD's, which the software CPU follows, though both are
 * right: mostly what an instruction has done by the time it faults. On a host of Intel's such cases
 * are counted apart; a host of AMD's compares them.
 */
final class IntelDifferences {
    private static final int NONE = -1;
    private static final int UNDEFINED = 6;
    private static final int STACK = 12;
    private static final int PROTECTION = 13;
    private static final int PAGE_FAULT = 14;
    private static final int RCX = 8;

    /** UE of the x87 status word. */
    private static final int UNDERFLOW = 1 << 4;

    /** ES and B. */
    private static final int SUMMARY = 1 << 7 | 1 << 15;

    private static final Set<String> SEGMENTS = Set.of("Es", "Cs", "Ss", "Ds", "Fs", "Gs");

    private IntelDifferences() {}

    /** True on a CPU of Intel's. */
    static boolean apply() throws IOException {
        return Files.readString(Path.of("/proc/cpuinfo")).contains("GenuineIntel");
    }

    /**
     * Why a case may differ.
     *
     * @param fault the vector that the host raised, or -1
     * @param before offset of the case in {@code m}
     * @return null if it may not
     */
    static @Nullable String reason(
            Form f, SoftwareRunner soft, int fault, MemorySegment m, long before) {
        String s = f.row.semantics();
        String method = s.substring(s.indexOf('.') + 1);
        String family = f.row.family();
        boolean faults = soft.fault != NONE;
        if (family.equals("Sha") && f.memory && fault == PROTECTION) {
            return "SHA instructions want aligned operands";
        }
        if (s.equals("AvxMask.gather") && faults) {
            return "a gather that faults has filled the parts of the mask that it is done with";
        }
        if (family.equals("AvxMask") && soft.fault == PAGE_FAULT && fault == PAGE_FAULT) {
            return "which byte of a masked store faults first";
        }
        if (f.row.mnemonic().contains("MASKMOV") && (faults || fault != NONE)) {
            return "whether bytes that a masked store leaves out must be writable";
        }
        if (!f.legacy && family.equals("Branch") && f.operandSize == 2) {
            return "near branches are 64 bits wide whatever the prefix";
        }
        if (f.row.loadsSegments() && f.memory && f.rexW) {
            return "far pointers with 64 bits of offset";
        }
        if (f.row.loadsSegments() && (faults || fault != NONE)) {
            return "how much of the stack a far transfer or POP reads, and in which order";
        }
        if (f.row.savesState() && faults && fault != NONE) {
            return "which part of a state area is looked at first";
        }
        if (f.legacy
                && method.startsWith("push")
                && SEGMENTS.contains(method.substring("push".length()))) {
            return "PUSH of a segment register writes 16 bits";
        }
        if (s.equals("SystemCalls.sysret") && f.legacy && fault == UNDEFINED) {
            return "SYSRET is only known in 64-bit mode";
        }
        if (method.equals("dpps") || method.equals("dppd")) {
            return "which of several NaNs a dot product returns";
        }
        if (f.row.table().equals("mmx") && faults) {
            return "an MMX instruction has reset the stack's top by the time it faults";
        }
        if (s.startsWith("X87Move.") && fault == NONE && soft.fault >= STACK) {
            return "an x87 store with a pending exception of its own does not look at the address";
        }
        if (method.equals("cvtps2ph") && faults) {
            return "VCVTPS2PH has set its flags by the time its store faults";
        }
        if (family.equals("Strings")) {
            long count = m.get(ValueLayout.JAVA_LONG_UNALIGNED, before + RCX) & 0xffff_ffffL;
            if (faults) {
                return "flags and counts of a repeated string instruction that faults";
            }
            if (!f.legacy && f.addressSize == 4 && count == 0) {
                return "upper halves with 32-bit addresses and a count of 0";
            }
        }
        if (family.equals("Branch") && method.startsWith("call") && fault == PROTECTION) {
            return "CALL has pushed by the time it finds that its target cannot be";
        }
        boolean stack = s.equals("Stack.leave") || s.equals("Stack.enter");
        if (s.equals("Branch.bound") && soft.fault == PAGE_FAULT
                || stack && faults && fault != NONE) {
            return "which of several faults comes first";
        }
        if (s.equals("Moves.pause") && !f.legacy) {
            return "PAUSE with REX.B exchanges no registers";
        }
        if (s.equals("Moves.movsx") && f.operandSize == 2 && f.memory && faults) {
            return "MOVSXD of 16 bits reads no more";
        }
        if (family.equals("X87Transcendental")) {
            long status = CaseLayout.AFTER + CaseLayout.FXSAVE + 2;
            int host = m.get(ValueLayout.JAVA_SHORT_UNALIGNED, before + status) & 0xffff;
            if (((host ^ soft.statusWord()) & ~SUMMARY) == UNDERFLOW) {
                return "whether a transcendental result that is rounded to the least normal number is tiny";
            }
        }
        return null;
    }

    /** The vector that the host raised, or -1. */
    static int fault(MemorySegment m, long before) {
        long s = before + CaseLayout.AFTER;
        int trap = (int) m.get(ValueLayout.JAVA_LONG_UNALIGNED, s + CaseLayout.TRAP);
        return trap == 3 ? NONE : trap;
    }
}
