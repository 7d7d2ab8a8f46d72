package io.queztl.emulator.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.emulator.ExecutionMode;
import io.queztl.emulator.cpu.Cpu;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.EnumSource;

/** FNSTENV tells of the last x87 instruction, however often the code has run. */
@ParameterizedClass
@EnumSource
@Timeout(600)
final class X87PointersTest {
    private static final long ENVIRONMENT = 0x60000, FROM = 0x61000, TO = 0x70000;
    private static final int ROUNDS = 5_000;

    private final Guest g;

    X87PointersTest(ExecutionMode mode) {
        g = Guest.longMode(mode);
        g.cpu.x87.control = 0x37f;
        g.cpu.r[Cpu.RCX] = ROUNDS;
        g.cpu.r[Cpu.RBX] = FROM;
        g.cpu.r[Cpu.RSI] = TO;
    }

    @AfterEach
    void close() {
        g.close();
    }

    private void assertEnvironment(long instruction, int opcode, long data) {
        assertThat(g.runToHandler()).isEqualTo(-1);
        assertThat(g.memory.read32(ENVIRONMENT + 12)).as("FIP").isEqualTo((int) instruction);
        assertThat(g.memory.read32(ENVIRONMENT + 16))
                .as("FCS, opcode")
                .isEqualTo(opcode << 16 | Guest.KERNEL_CODE);
        assertThat(g.memory.read32(ENVIRONMENT + 20)).as("FDP").isEqualTo((int) data);
        assertThat(g.memory.read16(ENVIRONMENT + 24) & 0xffff)
                .as("FDS")
                .isEqualTo(Guest.KERNEL_DATA);
    }

    @Test
    void fnstenv_atTheHeadOfALoop_tellsOfTheRoundBefore() {
        // 1: fnstenv [60000]; fld qword [rbx+8]; fstp qword [rsi]; add rsi, 8; dec ecx; jnz 1b; hlt
        g.code(Guest.CODE, "d9342500000600dd4308dd1e4883c608ffc975ecf4");
        assertEnvironment(Guest.CODE + 10, 0x51e, TO + 8 * (ROUNDS - 2));
    }

    @Test
    void fnstenv_behindALoop_tellsOfTheLastRound() {
        // 1: fld qword [rbx+8]; fstp qword [rsi+16]; add rsi, 8; dec ecx; jnz 1b; nop
        // fnstenv [60000]; hlt
        g.code(Guest.CODE, "dd4308dd5e104883c608ffc975f290d9342500000600f4");
        assertEnvironment(Guest.CODE + 3, 0x55e, TO + 16 + 8 * (ROUNDS - 1));
    }

    @Test
    void fnstenv_behindACall_tellsOfTheInstructionThere() {
        // 1: call 2f; fnstenv [60000]; dec ecx; jnz 1b; hlt; 2: fld qword [rbx]; fstp st(0); ret
        g.code(Guest.CODE, "e80c000000d9342500000600ffc975f0f4dd03ddd8c3");
        assertEnvironment(Guest.CODE + 19, 0x5d8, FROM);
    }
}
