package io.queztl.emulator.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.queztl.emulator.ExecutionMode;
import io.queztl.emulator.cpu.Cpu;
import io.queztl.testkit.random.Seeds;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Test;

/**
 * Random SHA instructions in machine code, against the interpreter. A host that lacks them cannot
 * be their oracle, and is just the one that needs Queztl's own routines.
 */
final class ShaCodeTest {
    private static final int PROGRAMS = 40, INSTRUCTIONS = 40, ROUNDS = 50;
    private static final long DATA = 0x5000;

    @Test
    void randomPrograms_agreeWithTheInterpreter_withoutLeavingMachineCode() {
        Random seeds = new Random(Seeds.seed("SHA in machine code"));
        for (int n = 0; n < PROGRAMS; n++) {
            long seed = seeds.nextLong();
            try (Guest expected = Guest.longMode(ExecutionMode.INTERPRETER);
                    Guest actual = Guest.longMode(ExecutionMode.HOST)) {
                assumeThat(actual.cpu.shared.hostCode)
                        .as("executable memory and a CPU with AVX")
                        .isNotNull();
                run(expected, new Random(seed));
                run(actual, new Random(seed));

                // The vector registers; what follows them is the interpreter's scratch space.
                assertThat(actual.cpu.vec).startsWith(Arrays.copyOf(expected.cpu.vec, 64));
                assertThat(actual.cpu.r).startsWith(Arrays.copyOf(expected.cpu.r, 16));
                assertThat(actual.cpu.counters.interpreted).isLessThan(3 * INSTRUCTIONS);
            }
        }
    }

    private static void run(Guest g, Random random) {
        // The flags of "dec ecx" must survive until the loop's end.
        StringBuilder code = new StringBuilder("ffc9");
        for (int n = 0; n < INSTRUCTIONS; n++) {
            code.append(instruction(random));
        }
        int back = -(code.length() / 2 + 6);
        g.code(Guest.CODE, code + "0f85%08xf4".formatted(Integer.reverseBytes(back))); // jnz; hlt
        g.code(DATA, "%016x%016x".formatted(random.nextLong(), random.nextLong()));
        Arrays.setAll(g.cpu.vec, _ -> random.nextLong());
        g.cpu.r[Cpu.RBX] = DATA;
        g.cpu.r[Cpu.RCX] = ROUNDS;
        assertThat(g.runToHandler()).isEqualTo(-1);
    }

    private static String instruction(Random random) {
        boolean memory = random.nextInt(4) == 0;
        int reg = random.nextInt(16);
        int rm = memory ? Cpu.RBX : random.nextInt(16);
        int rex = 0x40 | (reg / 8 * 4) | (rm / 8);
        int modrm = (memory ? 0 : 0xC0) | (reg % 8 * 8) | (rm % 8);
        int kind = random.nextInt(7);
        return kind == 6
                ? "%02x0f3acc%02x%02x".formatted(rex, modrm, random.nextInt(256))
                : "%02x0f38%02x%02x".formatted(rex, 0xC8 + kind, modrm);
    }
}
