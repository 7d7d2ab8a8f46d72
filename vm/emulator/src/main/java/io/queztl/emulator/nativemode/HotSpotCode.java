package io.queztl.emulator.nativemode;

import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Recognizes the two kinds of hot pages with CPUID in OpenJDK's JVM. It never reads those
 * instructions, so it cannot tell them from {@link PatchedPages}.
 */
final class HotSpotCode {
    /** {@code xor eax, eax; cpuid; or eax, eax; jz}, as HotSpot's assembler encodes that. */
    private static final byte[] DETECTION = HexFormat.of().parseHex("33c00fa20bc074");

    /** CPUID before a jump, a NOP or a function's end: a fence, whose results are not used. */
    private static final List<byte[]> FENCES =
            Stream.of("e9", "eb", "0f1f", "6690", "660f1f", "662e0f1f", "4883c4")
                    .map(next -> HexFormat.of().parseHex("0fa2" + next))
                    .toList();

    private HotSpotCode() {}

    /** Whether a page has the generated code that identifies the CPU, beside hot stubs. */
    static boolean detectsCpu(byte[] page) {
        return IntStream.range(0, page.length).anyMatch(at -> isAt(page, at, DETECTION));
    }

    /** Whether the sensitive instructions at these offsets of a page are all fences. */
    static boolean areFences(byte[] page, IntStream offsets) {
        return offsets.allMatch(at -> FENCES.stream().anyMatch(fence -> isAt(page, at, fence)));
    }

    private static boolean isAt(byte[] page, int at, byte[] bytes) {
        int end = at + bytes.length;
        return end <= page.length && Arrays.equals(page, at, end, bytes, 0, bytes.length);
    }
}
