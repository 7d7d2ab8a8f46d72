package io.queztl.emulator.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.queztl.emulator.ExecutionMode;
import io.queztl.emulator.cpu.Cpu;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What machine code remembers or has the host's CPU guess never shows in what a guest computes. */
@Timeout(600)
final class HostShortcutsTest {
    private static final int ROUNDS = 1000;

    /** Pages that have one slot in a TLB; where the second is in RAM, and its page table. */
    private static final long FIRST = 0x40000, SECOND = FIRST + (16 << 20);

    private static final long SECOND_RAM = 0x41000, SECOND_TABLE = 0x24000, OTHER_RAM = 0x42000;

    /**
     * {@code mov ecx, 1000; 1: add rbx, [rsi]; add qword [rdi], 1; add qword [rsi+8], 1; add rdx,
     * [rdi+8]; dec ecx; jnz 1b; hlt}
     */
    private static final String IN_TURN = "b9e803000048031e48830701488346080148035708ffc975ecf4";

    private final Guest g = Guest.longMode(ExecutionMode.AUTO);
    private final Cpu c = g.cpu;

    @BeforeEach
    void prepare() {
        assumeThat(c.shared.hostCode).as("executable memory and a CPU with AVX").isNotNull();
        g.memory.write64(0x22000 + 8 * (SECOND >> 21), SECOND_TABLE | 7);
        map(SECOND, SECOND_RAM);
        g.memory.write64(FIRST, 3);
        g.memory.write64(SECOND_RAM + 8, 5);
        g.code(Guest.CODE, IN_TURN);
        c.r[Cpu.RSI] = FIRST;
        c.r[Cpu.RDI] = SECOND;
    }

    @AfterEach
    void close() {
        g.close();
    }

    private void map(long page, long ram) {
        long table = page == SECOND ? SECOND_TABLE : Guest.PT;
        g.memory.write64(table + 8 * (page >> 12 & 511), ram | 7);
    }

    /** Returns how many instructions were interpreted. */
    private long run(long rip) {
        long before = c.counters.interpreted;
        c.r[Cpu.RBX] = 0;
        c.r[Cpu.RDX] = 0;
        g.resume(rip);
        assertThat(g.runToHandler()).isEqualTo(-1);
        return c.counters.interpreted - before;
    }

    @Test
    void systemCallsOf32BitCode_haveStacAndClacWithoutTheInterpreter() {
        for (int page = 0; page < 512; page++) {
            g.memory.write64(Guest.PT + 8 * page, page * 4096L | 3);
        }
        map(Guest.USER_CODE, Guest.USER_CODE);
        map(FIRST, FIRST);
        c.cr4 |= 1 << 21;
        c.msrs.cstar = Guest.SYSTEM_CALL;
        c.updateMode();
        // mov ecx, 0x2000; mov r11d, 0x202; sysretl
        g.code(Guest.CODE, "b90020000041bb020200000f07");
        // 1: syscall; jmp 1b
        g.code(Guest.USER_CODE, "0f05ebfc");
        // dec r14d; jz 1f; stac; 1: mov rax, [0x40000]; clac; add r15, rax; sysretl
        g.code(Guest.SYSTEM_CALL, "41ffce74030f01cb488b0425000004000f01ca4901c70f07");
        c.r[14] = ROUNDS + 1;
        c.r[15] = 0;
        assertThat(g.runToHandler()).as("the last time without STAC").isEqualTo(14);
        assertThat(c.r[15]).isEqualTo(3 * ROUNDS);
        assertThat(c.counters.interpreted).isLessThan(3 * ROUNDS);
    }

    @Test
    void pause_seldomLeavesMachineCode_butCountsAsSpinning() {
        // mov ecx, 1000; 1: dec ecx; pause; jnz 1b; hlt
        g.code(Guest.CODE, "b9e8030000ffc9f39075faf4");

        assertThat(run(Guest.CODE)).isLessThan(ROUNDS / 4);
        assertThat(c.r[Cpu.RCX]).isZero();
        assertThat(c.pauses).isGreaterThan(ROUNDS / 2);
    }

    @Test
    void verw_followsSelectorAndDescriptor() {
        // mov ecx, 1000; 1: or eax, 1; stc; verw [rsi]; setz dl; adc ebx, edx; dec ecx; jnz 1b; hlt
        g.code(Guest.CODE, "b9e803000083c801f90f002e0f94c211d3ffc975f0f4");
        g.memory.write64(FIRST, Guest.KERNEL_DATA);
        assertThat(run(Guest.CODE)).isLessThan(ROUNDS / 2);
        assertThat(c.r[Cpu.RBX]).isEqualTo(2 * ROUNDS);

        long writable = g.memory.read64(Guest.GDT + Guest.KERNEL_DATA);
        int beyond = c.gdtLimit + 8 & -8;
        g.descriptor(0, writable);
        g.descriptor(beyond, writable);
        g.descriptor(Guest.FREE, writable & ~(1L << 41));
        for (int selector :
                new int[] {
                    0, beyond, Guest.FREE, Guest.KERNEL_CODE, Guest.TASK, Guest.KERNEL_DATA | 3
                }) {
            g.memory.write64(FIRST, selector);
            run(Guest.CODE);
            assertThat(c.r[Cpu.RBX]).as("selector %x", selector).isEqualTo(ROUNDS);
        }
    }

    @Test
    void stackSelector_followsSystemCalls() {
        c.cr4 |= 1 << 21;
        c.updateMode();
        // mov ecx, 0x2000; mov r11d, 0x202; sysretq
        g.code(Guest.CODE, "b90020000041bb02020000480f07");
        // 1: mov eax, ss; add edx, eax; syscall; jmp 1b
        g.code(Guest.USER_CODE, "8cd001c20f05ebf8");
        // mov eax, 0x1ffff; mov ax, ss; add ebx, eax; dec r14d; jz 1f; sysretq; 1: hlt
        g.code(Guest.SYSTEM_CALL, "b8ffff0100668cd001c341ffce7403480f07f4");
        c.r[14] = ROUNDS;
        run(Guest.CODE);
        assertThat(c.r[Cpu.RDX]).isEqualTo(Guest.USER_DATA * ROUNDS);
        assertThat(c.r[Cpu.RBX]).isEqualTo((0x10000 + Guest.KERNEL_DATA) * ROUNDS);
    }

    @Test
    void twoPagesOfOneSlot_areReachedWithoutTheInterpreter() {
        assertThat(run(Guest.CODE)).isLessThan(ROUNDS / 2);
        assertThat(c.r[Cpu.RBX]).isEqualTo(3 * ROUNDS);
        assertThat(c.r[Cpu.RDX]).isEqualTo(5 * ROUNDS);
        assertThat(g.memory.read64(FIRST + 8)).isEqualTo(ROUNDS);
        assertThat(g.memory.read64(SECOND_RAM)).isEqualTo(ROUNDS);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void eitherOfThem_isForgottenByInvlpg(boolean second) {
        run(Guest.CODE);
        g.code(Guest.CODE + 0x100, "0f017d00f4"); // invlpg [rbp]; hlt
        c.r[Cpu.RBP] = second ? SECOND : FIRST;
        map(c.r[Cpu.RBP], OTHER_RAM);
        run(Guest.CODE + 0x100);
        c.r[Cpu.RCX] = ROUNDS;
        run(Guest.CODE + 5); // the loop, which is machine code by now
        assertThat(c.r[Cpu.RBX]).isEqualTo(second ? 3 * ROUNDS : 0);
        assertThat(c.r[Cpu.RDX]).isEqualTo(second ? 0 : 5 * ROUNDS);
        assertThat(g.memory.read64(OTHER_RAM + (second ? 0 : 8))).isEqualTo(ROUNDS);
    }

    @Test
    void functionThatChangesItsReturnAddress_returnsThere() {
        // mov ecx, 1000; 1: call 2f; inc ebx; inc edx; dec ecx; jnz 1b; hlt
        // 2: mov eax, ecx; and eax, 2; add [rsp], rax; ret
        g.code(Guest.CODE, "b9e8030000e809000000ffc3ffc2ffc975f3f489c883e00248010424c3");
        assertThat(run(Guest.CODE)).isLessThan(ROUNDS);
        assertThat(c.r[Cpu.RBX]).isEqualTo(ROUNDS / 2);
        assertThat(c.r[Cpu.RDX]).isEqualTo(ROUNDS);
        assertThat(c.r[Cpu.RSP]).isEqualTo(Guest.STACK);
    }
}
