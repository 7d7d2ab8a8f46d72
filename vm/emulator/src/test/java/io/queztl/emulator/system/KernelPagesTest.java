package io.queztl.emulator.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.emulator.ExecutionMode;
import io.queztl.emulator.cpu.Cpu;
import io.queztl.machine.memory.SecondStage;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** With several vCPUs, a page of a kernel's code is marked together with its neighbours. */
class KernelPagesTest {
    private static final long UPPER = 0xffff_ff80_0000_0000L;
    private static final long FIRST = 0x4_0000, NEIGHBOUR = 0x4_1000, DATA = 0x4_2000;

    /** mov [rdi], esi; hlt. */
    private static final String STORE = "8937f4";

    private static void store(Guest g, long address, int value) {
        g.cpu.r[Cpu.RDI] = address;
        g.cpu.r[Cpu.RSI] = value;
        run(g, Guest.CODE);
    }

    private static void run(Guest g, long rip) {
        g.resume(rip);
        assertThat(g.runToHandler()).isEqualTo(-1);
    }

    /** mov al, value; hlt. */
    private static int load(int value) {
        return 0xf4_00b0 | value << 8;
    }

    private static boolean isMarked(Guest g, long page) {
        return (g.memory.secondStage().state(page) & SecondStage.CODE) != 0;
    }

    @ParameterizedTest
    @EnumSource(
            value = ExecutionMode.class,
            names = {"INTERPRETER", "HOST"})
    void neighbours_keepNoWriteTranslation_andDataLosesItsMark(ExecutionMode mode) {
        try (Guest g = Guest.longMode(mode, 2)) {
            g.memory.write64(Guest.PML4 + 8 * 511, g.memory.read64(Guest.PML4));
            g.code(Guest.CODE, STORE);
            g.code(FIRST, "f4");
            store(g, NEIGHBOUR, load(1));
            run(g, UPPER + FIRST);
            assertThat(isMarked(g, NEIGHBOUR)).isTrue();
            assertThat(isMarked(g, DATA)).isTrue();

            for (int value = 1; value < 4; value++) {
                run(g, UPPER + NEIGHBOUR);
                assertThat(g.cpu.r[Cpu.RAX] & 0xff).isEqualTo(value);
                store(g, NEIGHBOUR, load(value + 1));
            }
            store(g, DATA, 7);
            assertThat(isMarked(g, DATA)).isFalse();
            assertThat(g.memory.read32(DATA)).isEqualTo(7);
        }
    }
}
