package io.queztl.emulator.nativemode;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.emulator.cpu.CpuidTable;
import io.queztl.emulator.decode.Decoder;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Random;
import org.junit.jupiter.api.Test;

class PlausibleCodeTest {
    private static final int OPCODE = 1000;
    private static final String CPUID = "0fa2", RET = "c3";

    /** {@code lea rsi, [rbp+0xb8]; mov [rsi], ebx; mov eax, 0x80000004} */
    private static final String CODE = "488db5b8000000891eb804000080".repeat(8);

    private final PlausibleCode plausible =
            new PlausibleCode(new Decoder(CpuidTable.max().features()));

    /** Returns a page of zeros in which {@code rest} begins at {@link #OPCODE}. */
    private static byte[] page(String before, String rest) {
        return ByteBuffer.allocate(StubLayout.PAGE)
                .put(OPCODE - before.length() / 2, HexFormat.of().parseHex(before + rest))
                .array();
    }

    private boolean isCode(String before, String rest) {
        return plausible.surrounds(page(before, rest), OPCODE, OPCODE);
    }

    @Test
    void instructionWithinAFunction_isCode() {
        assertThat(isCode(CODE, CPUID + CODE)).isTrue();
        assertThat(isCode(CODE, CPUID + RET)).isTrue();
        assertThat(isCode(CODE + "f348", "0fc7f8" + RET)).as("rdpid").isTrue();
    }

    @Test
    void constantsBeforeOrBehindAFunction_areData() {
        assertThat(isCode("", CPUID + CODE)).isFalse();
        assertThat(isCode(CODE + RET, CPUID)).isFalse();
    }

    @Test
    void operand_isData() {
        assertThat(isCode(CODE + "e8", CPUID + "0000" + CODE)).as("call").isFalse();
        assertThat(isCode(CODE + "0f8401", CPUID + "00" + CODE)).as("je").isFalse();
    }

    @Test
    void constantsAtTheEndOfAPage_areData() {
        for (int bytes = 3; bytes < 40; bytes++) {
            byte[] page = Arrays.copyOf(page(CODE + RET, CPUID), OPCODE + bytes);
            assertThat(plausible.surrounds(page, OPCODE, OPCODE)).as("%d bytes", bytes).isFalse();
        }
        byte[] page = Arrays.copyOf(page(CODE, CPUID + "90"), OPCODE + 3);
        assertThat(plausible.surrounds(page, OPCODE, OPCODE)).as("the rest is unknown").isFalse();
    }

    @Test
    void patchThatReachesIntoAHeader_isRefused() {
        assertThat(plausible.surrounds(page(CODE, CPUID + RET), OPCODE - 200, OPCODE)).isFalse();
    }

    @Test
    void randomBytes_rarelyPassForCode() {
        Random random = new Random(1);
        byte[] page = new byte[256];
        int passed = 0;
        for (int round = 0; round < 50_000; round++) {
            random.nextBytes(page);
            ByteBuffer.wrap(page).put(128, HexFormat.of().parseHex(CPUID));
            passed += plausible.surrounds(page, 128, 128) ? 1 : 0;
        }
        assertThat(passed).isLessThan(10);
    }
}
