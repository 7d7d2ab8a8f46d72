package io.queztl.emulator.nativemode;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.HexFormat;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class HotSpotCodeTest {
    private static byte[] code(String hex) {
        return HexFormat.of().parseHex(hex);
    }

    @Test
    void detection_isHotSpotsOwn_andNotACompilers() {
        assertThat(HotSpotCode.detectsCpu(code("9033c00fa20bc074eb"))).isTrue();
        assertThat(HotSpotCode.detectsCpu(code("9031c00fa285c074eb"))).isFalse();
        assertThat(HotSpotCode.detectsCpu(code("9033c00fa20bc0"))).isFalse();
    }

    @Test
    void oneInstructionWhoseResultIsUsed_makesAPageNoFence() {
        // cpuid; jmp; cpuid; mov edx, eax; xgetbv; jmp
        byte[] page = code("0fa2eb00" + "0fa289c2" + "0f01d0eb00");
        assertThat(HotSpotCode.areFences(page, IntStream.of(0))).isTrue();
        assertThat(HotSpotCode.areFences(page, IntStream.of(0, 4))).isFalse();
        assertThat(HotSpotCode.areFences(page, IntStream.of(0, 8))).isFalse();
    }
}
