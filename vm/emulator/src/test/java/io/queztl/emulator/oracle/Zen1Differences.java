package io.queztl.emulator.oracle;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.testkit.oracle.CaseLayout;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** Where AMD's CPUs before Zen 2 differ from later ones, which the software CPU follows. */
final class Zen1Differences {
    private static final int NONE = -1;
    private static final int UNDEFINED = 6;
    private static final int PROTECTION = 13;
    private static final int PAGE_FAULT = 14;

    private static final boolean APPLY = isBeforeZen2();

    private Zen1Differences() {}

    /** Linux lists {@link #keepsBase} among the bugs of these CPUs. */
    private static boolean isBeforeZen2() {
        try {
            return Files.readString(Path.of("/proc/cpuinfo")).contains(" null_seg");
        } catch (IOException e) {
            return false;
        }
    }

    /** Whether the host has kept the base of FS or GS at the load of a null selector. */
    static boolean keepsBase(Form f, Cpu soft, int segment, long hostBase) {
        long before = segment == Cpu.FS ? CaseLayout.FIRST_FS_BASE : CaseLayout.DATA_ADDRESS;
        return APPLY
                && f.row.family().equals("SegmentLoad")
                && hostBase == before
                && soft.selector[segment] < 4
                && soft.base[segment] == 0;
    }

    /**
     * Why a case may differ, or null if it may not.
     *
     * @param soft the vector that the software CPU raised, or -1
     * @param host the same for the host
     */
    static @Nullable String reason(Form f, int soft, int host) {
        if (!APPLY) {
            return null;
        }
        return switch (f.row.mnemonic()) {
            case "CMPS", "CMPSB" ->
                    soft == PROTECTION && host == PAGE_FAULT
                            ? "CMPS reads its second operand before it checks the first one's segment"
                            : null;
            case "ARPL" ->
                    (soft == PAGE_FAULT || soft == PROTECTION) && host == NONE
                            ? "an ARPL that changes nothing needs no writable memory"
                            : null;
            case "PCMPESTRI" ->
                    f.lock && soft == UNDEFINED && host == NONE ? "PCMPESTRI takes LOCK" : null;
            default -> null;
        };
    }
}
