package io.queztl.emulator.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.emulator.ExecutionMode;
import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.cpu.Flags;
import io.queztl.emulator.ops.DebugRegisters;
import io.queztl.machine.cpu.VcpuExit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * The order of debug traps and NMIs among other events, also in hot code (SDM volume 3, 6.9 and
 * 18.3).
 */
@Timeout(120)
@ParameterizedClass
@EnumSource(ExecutionMode.class)
final class DebugTrapTest {
    private static final int DB = 1, UD = 6, PF = 14, ROUNDS = 5000;
    private static final long DATA = 0x40000, ABSENT = 0x50000, FUNCTION = Guest.USER_CODE;

    /** DR7 for DR0: an instruction, writes of four bytes, any access to them. */
    private static final long EXECUTE = 0x401, WRITE = 0xd0401, ACCESS = 0xf0401;

    private final Guest g;
    private final Cpu c;

    DebugTrapTest(ExecutionMode mode) {
        g = Guest.longMode(mode);
        c = g.cpu;
        c.cr4 |= 1 << 7; // with PGE, machine code walks the page tables itself
        g.memory.write64(Guest.PT + 8 * (ABSENT >> 12), 0);
    }

    @AfterEach
    void close() {
        g.close();
    }

    private void watch(long address, long kind) {
        c.dr[0] = address;
        c.dr[7] = kind;
        DebugRegisters.changed(c);
    }

    private void assertTrapsAt(long rip) {
        assertThat(g.runToHandler()).isEqualTo(DB);
        assertThat(g.stack64(0)).isEqualTo(rip);
    }

    @Test
    void stepIntoAnAbsentPage_trapsBeforeThePageFault() {
        g.code(Guest.CODE, "ffe3"); // jmp rbx
        c.r[Cpu.RBX] = ABSENT;
        c.rflags(Flags.TF);
        assertTrapsAt(ABSENT);
    }

    @Test
    void watchpointBeforeAnAbsentPage_trapsBeforeThePageFault() {
        g.code(ABSENT - 4, "90908903"); // nop; nop; mov [rbx], eax
        g.resume(ABSENT - 4);
        c.r[Cpu.RBX] = DATA;
        watch(DATA, WRITE);
        assertTrapsAt(ABSENT);
    }

    @Test
    void breakpointInAnAbsentPage_comesBeforeThePageFault() {
        g.code(Guest.CODE, "9090ffe3"); // nop; nop; jmp rbx
        c.r[Cpu.RBX] = ABSENT;
        watch(ABSENT, EXECUTE);
        assertTrapsAt(ABSENT);
    }

    @Test
    void instructionThatFaults_reportsNoWatchpoint() {
        g.code(Guest.CODE, "90a5f4"); // nop; movsd
        c.r[Cpu.RSI] = DATA;
        c.r[Cpu.RDI] = ABSENT;
        watch(DATA, ACCESS);
        assertThat(g.runToHandler()).isEqualTo(PF);
    }

    private void prepareFill() {
        g.code(Guest.CODE, "90f3aa0f0b"); // nop; rep stosb; ud2
        c.r[Cpu.RDI] = DATA - 100;
        c.r[Cpu.RCX] = 200;
    }

    @Test
    void repeatedString_trapsBehindTheWatchedElement() {
        prepareFill();
        watch(DATA + 8, WRITE);
        assertTrapsAt(Guest.CODE + 1);
        assertThat(c.r[Cpu.RDI]).isEqualTo(DATA + 9);
    }

    @Test
    void repeatedString_hitsItsBreakpointOnce() {
        prepareFill();
        watch(Guest.CODE + 1, EXECUTE);
        assertTrapsAt(Guest.CODE + 1);
        g.resume(Guest.CODE + 1);
        c.rflags(Flags.RF);
        assertThat(g.runToHandler()).isEqualTo(UD);
    }

    /** Makes a loop hot that stores upwards from {@link #DATA} by a function in another page. */
    private void warmLoop() {
        g.code(Guest.CODE, "e8fb0f0000ffc975f70f0b"); // l: call FUNCTION; dec ecx; jnz l; ud2
        g.code(FUNCTION, "890b4883c304c3"); // mov [rbx], ecx; add rbx, 4; ret
        restartLoop(Guest.CODE);
        assertThat(g.runToHandler()).isEqualTo(UD);
        restartLoop(Guest.CODE + 5);
    }

    private void restartLoop(long rip) {
        g.segment(Cpu.CS, Guest.USER_CODE64, 0xa0fb);
        g.segment(Cpu.SS, Guest.USER_DATA, 0xc0f3);
        c.updateMode();
        c.r[Cpu.RSP] = Guest.USER_STACK;
        c.r[Cpu.RBX] = DATA;
        c.r[Cpu.RCX] = ROUNDS;
        g.resume(rip);
    }

    @Test
    void watchpointInHotCode_trapsBehindItsInstruction() {
        warmLoop();
        watch(DATA + 0x2100, WRITE);
        assertTrapsAt(FUNCTION + 2);
        assertThat(c.r[Cpu.RBX]).isEqualTo(DATA + 0x2100);
        assertThat(c.dr[6] & 15).isEqualTo(1);
    }

    @Test
    void breakpointInHotCode_isHitInEachRound() {
        warmLoop();
        // inc edx; or byte [rsp + 18], 1, which is RF; iretq
        g.code(Guest.HANDLERS + 16 * DB, "ffc2804c24120148cf");
        c.r[Cpu.RDX] = 0;
        watch(FUNCTION + 2, EXECUTE);
        assertThat(g.runToHandler()).isEqualTo(UD);
        assertThat(c.r[Cpu.RDX]).isEqualTo(ROUNDS - 1);
    }

    @Test
    void debuggersBreakpointInHotCode_isHitInEachRound() {
        warmLoop();
        g.interpreter.breakpoints(new long[] {FUNCTION + 2});
        for (long round = 0; round < 100; round++) {
            assertThat(g.run()).isInstanceOf(VcpuExit.Debug.class);
            assertThat(c.r[Cpu.RBX]).isEqualTo(DATA + 4 * round);
        }
    }

    @Test
    void pagesThatNothingWatches_stayInMachineCode() {
        warmLoop();
        watch(ABSENT, ACCESS);
        g.interpreter.breakpoints(new long[] {ABSENT});
        long before = c.counters.interpreted;
        assertThat(g.runToHandler()).isEqualTo(UD);
        if (c.shared.hostCode != null) {
            assertThat(c.counters.interpreted - before).isLessThan(100);
        }
    }

    @Test
    void nmisAtOnce_oneIsTakenAndOneLatched() {
        g.code(Guest.CODE, "0f0b");
        g.code(Guest.HANDLERS + 16 * 2, "f448cf"); // hlt; iretq
        for (int n = 0; n < 3; n++) {
            c.raiseNmi();
        }
        assertThat(g.runToHandler()).isEqualTo(2);
        g.resume(c.rip);
        assertThat(g.runToHandler()).isEqualTo(2);
        // While NMIs are blocked, only one is latched.
        c.raiseNmi();
        c.raiseNmi();
        g.resume(c.rip);
        assertThat(g.runToHandler()).isEqualTo(2);
        g.resume(c.rip);
        assertThat(g.runToHandler()).isEqualTo(UD);
    }
}
