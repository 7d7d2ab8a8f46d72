package io.queztl.emulator.cpu;

import io.queztl.linux.LinuxException;
import io.queztl.linux.Mmap;
import io.queztl.linux.NativeCode;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.HexFormat;

/**
 * The values that the host's CPU leaves in flags documented as undefined, where CPUs differ.
 * Machine code uses the host's own instructions, so all other execution modes match an AMD host.
 */
public final class HostFlags {
    /**
     * BSF and BSR change ZF alone, as AMD's Zen 3 has it. Elsewhere they set all flags by the
     * result, as Zen 5 has it.
     */
    public static final boolean SCANS_KEEP = probe(HostFlags.SCAN);

    private static final String SCAN =
            "f9" // stc
                    + "b802000000" // mov eax, 2
                    + "0fbcc8" // bsf ecx, eax
                    + "0f9207" // setc [rdi]
                    + "c3"; // ret

    private static final String SHIFT =
            "b802000000" // mov eax, 2
                    + "d1e8" // shr eax, 1
                    + "9f" // lahf
                    + "f6c410" // test ah, AF
                    + "0f9507" // setnz [rdi]
                    + "c3"; // ret

    private HostFlags() {}

    /** Whether the host sets AF after a shift, as AMD's CPUs and the interpreter do. */
    public static boolean isLikeAmd() {
        return probe(SHIFT);
    }

    /** Runs code that stores a truth value at RDI. */
    private static boolean probe(String hex) {
        if (!Mmap.available() || !System.getProperty("os.arch", "").equals("amd64")) {
            return false;
        }
        try (Arena arena = Arena.ofConfined()) {
            byte[] bytes = HexFormat.of().parseHex(hex);
            NativeCode code = new NativeCode(bytes.length);
            code.code().copyFrom(MemorySegment.ofArray(bytes));
            MemorySegment carry = arena.allocate(1);
            code.call(carry);
            return carry.get(ValueLayout.JAVA_BYTE, 0) != 0;
        } catch (LinuxException e) {
            return false; // then there is no machine code
        }
    }
}
