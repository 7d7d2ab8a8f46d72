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
 * Machine code uses the host's own instructions, so all other execution modes match that host.
 */
public final class HostFlags {
    /**
     * BSF and BSR change ZF alone, as AMD's Zen 3 has it. Elsewhere they set all flags by the
     * result, as Zen 5 has it.
     */
    public static final boolean SCANS_KEEP = scansKeep();

    private static final String CODE =
            "f9" // stc
                    + "b802000000" // mov eax, 2
                    + "0fbcc8" // bsf ecx, eax
                    + "0f9207" // setc [rdi]
                    + "c3"; // ret

    private HostFlags() {}

    private static boolean scansKeep() {
        if (!Mmap.available() || !System.getProperty("os.arch", "").equals("amd64")) {
            return false;
        }
        try (Arena arena = Arena.ofConfined()) {
            byte[] bytes = HexFormat.of().parseHex(CODE);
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
