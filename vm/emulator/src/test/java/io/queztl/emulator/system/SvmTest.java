package io.queztl.emulator.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.emulator.ExecutionMode;
import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.cpu.CpuidTable;
import io.queztl.emulator.cpu.Flags;
import io.queztl.emulator.cpu.Msrs;
import io.queztl.emulator.cpu.StateCodec;
import io.queztl.machine.cpu.Feature;
import io.queztl.machine.cpu.VcpuExit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.EnumSource;

/** A guest that is a hypervisor, and what makes its own guest leave to it. */
@ParameterizedClass
@EnumSource
final class SvmTest {
    private static final long BLOCK = 0x30000, NESTED = 0x40000, PORTS = 0x50000, MSRS = 0x60000;
    private static final long INNER = Guest.USER_CODE;

    /** Where the hypervisor halts once its guest has left. */
    private static final long AFTER = Guest.CODE + 9;

    private static final long HLT = 1L << 24, VMRUN = 1L << 32;
    private static final long GUEST_RIP = 0x578, GUEST_RAX = 0x5f8, GUEST_FLAGS = 0x570;

    private final Guest g;

    SvmTest(ExecutionMode mode) {
        g = Guest.longMode(mode);
    }

    /** The guest's guest is where its hypervisor is, but for the instruction. */
    @BeforeEach
    void prepare() {
        Cpu c = g.cpu;
        c.cpuid = new CpuidTable(CpuidTable.max().with(Feature.SVM).cpuid(0, 1, Msrs.TSC_HERTZ));
        g.interpreter.decodeAnew();
        c.efer |= 1 << 12;
        // mov eax, BLOCK; vmrun; hlt
        g.code(Guest.CODE, "b8000003000f01d8f4");
        segment(0x400, Cpu.ES);
        segment(0x410, Cpu.CS);
        segment(0x420, Cpu.SS);
        segment(0x430, Cpu.DS);
        set(0x460, (long) c.gdtLimit << 32);
        set(0x468, c.gdtBase);
        set(0x480, (long) c.idtLimit << 32);
        set(0x488, c.idtBase);
        set(0x4d0, c.efer);
        set(0x548, c.cr4);
        set(0x550, c.cr3);
        set(0x558, c.cr0);
        set(0x560, 0x400);
        set(0x568, 0xffff_0ff0L);
        set(GUEST_FLAGS, 2);
        set(GUEST_RIP, INNER);
        set(0x5d8, Guest.USER_STACK);
        set(0x668, c.msrs.pat);
        g.memory.write32(BLOCK + 0x58, 1);
        set(0x40, PORTS);
        set(0x48, MSRS);
        leaving(HLT);
        set(0x90, 1);
        set(0xb0, NESTED);
        g.memory.write64(NESTED, 0x41000 | 7);
        g.memory.write64(0x41000, 0x42000 | 7);
        g.memory.write64(0x42000, 0x43000 | 7);
        for (int p = 0; p < 512; p++) {
            g.memory.write64(0x43000 + 8 * p, p * 4096L | 7);
        }
    }

    @AfterEach
    void close() {
        g.close();
    }

    private void set(long offset, long value) {
        g.memory.write64(BLOCK + offset, value);
    }

    private long get(long offset) {
        return g.memory.read64(BLOCK + offset);
    }

    private void segment(long offset, int s) {
        Cpu c = g.cpu;
        long packed = c.attributes[s] & 0xff | c.attributes[s] >> 4 & 0xf00;
        set(offset, (long) c.limit[s] << 32 | packed << 16 | c.selector[s]);
        set(offset + 8, c.base[s]);
    }

    private void leaving(long instructions) {
        set(0xc, instructions | VMRUN);
    }

    /** Runs until the hypervisor halts; the exit code. */
    private long run(String code) {
        g.code(INNER, code);
        assertThat(g.runToHandler()).isEqualTo(-1);
        assertThat(g.cpu.rip).isEqualTo(AFTER);
        assertThat(g.cpu.guest).isNull();
        return get(0x70);
    }

    @Test
    void instruction_leavesBeforeItIsDone() {
        leaving(1 << 18);
        // mov eax, 7; cpuid
        assertThat(run("b8070000000fa2")).isEqualTo(0x72);
        assertThat(get(GUEST_RIP)).isEqualTo(INNER + 5);
        assertThat(get(0xc8)).isEqualTo(INNER + 7);
        assertThat(get(GUEST_RAX)).isEqualTo(7);
        assertThat(g.cpu.r[Cpu.RAX]).isEqualTo(BLOCK);
        assertThat(g.cpu.r[Cpu.RSP]).isEqualTo(Guest.STACK);
    }

    @Test
    void page_thatTheHypervisorHasNot_leaves() {
        g.memory.write64(0x43000 + 8 * 0x150, 0);
        // mov [0x150008], eax
        assertThat(run("89042508001500")).isEqualTo(0x400);
        assertThat(get(0x78)).isEqualTo(1L << 32 | 6);
        assertThat(get(0x80)).isEqualTo(0x150008);
        assertThat(get(GUEST_RIP)).isEqualTo(INNER);
    }

    @Test
    void page_isElsewhere() {
        g.memory.write64(0x43000 + 8 * 0x150, 0x160000 | 7);
        // mov dword [0x150008], 5; hlt
        assertThat(run("c704250800150005000000f4")).isEqualTo(0x78);
        assertThat(g.memory.read32(0x160008)).isEqualTo(5);
        assertThat(g.memory.read32(0x150008)).isZero();
        // Accessed and dirty.
        assertThat(g.memory.read64(0x43000 + 8 * 0x150) & 0x60).isEqualTo(0x60);
    }

    @Test
    void tables_ofTheGuest_areWrittenForTheHypervisor() {
        g.memory.write64(0x43000 + 8 * (Guest.PT >> 12), Guest.PT | 5);
        // mov eax, [0x150000]: its own tables have no right to be changed
        assertThat(run("8b042500001500")).isEqualTo(0x400);
        assertThat(get(0x78)).isEqualTo(1L << 33 | 7);
        assertThat(get(0x80) & ~0xfffL).isEqualTo(Guest.PT);
    }

    @Test
    void exception_isItsOwnOrLeaves() {
        // ud2
        assertThat(run("0f0b")).isEqualTo(0x78);
        assertThat(get(GUEST_RIP)).isEqualTo(Guest.HANDLERS + 6 * 16);
        g.resume(Guest.CODE);
        set(GUEST_RIP, INNER);
        g.memory.write32(BLOCK + 8, 1 << 6);
        assertThat(run("0f0b")).isEqualTo(0x46);
        assertThat(get(GUEST_RIP)).isEqualTo(INNER);
    }

    @Test
    void fault_duringDelivery_tellsWhatWasDelivered() {
        g.memory.write64(0x43000 + 8 * 0x9, 0);
        // ud2, without a stack
        assertThat(run("0f0b")).isEqualTo(0x400);
        assertThat(get(0x88)).isEqualTo(1L << 31 | 3 << 8 | 6);
        assertThat(get(0x80) & ~0xfffL).isEqualTo(0x9000);
    }

    @Test
    void event_isWhatTheGuestBeginsWith() {
        set(0xa8, 1L << 31 | 0x21);
        assertThat(run("f4")).isEqualTo(0x78);
        assertThat(get(GUEST_RIP)).isEqualTo(Guest.HANDLERS + 0x21 * 16);
        assertThat(get(0xa8)).isZero();
        g.resume(Guest.CODE);
        set(GUEST_RIP, INNER);
        // An NMI needs no vector.
        set(0xa8, 1L << 31 | 2 << 8);
        assertThat(run("f4")).isEqualTo(0x78);
        assertThat(get(GUEST_RIP)).isEqualTo(Guest.HANDLERS + 2 * 16);
    }

    @Test
    void portsAndMsrs_leaveAsTheMapsSay() {
        leaving(HLT | 1 << 27 | 1 << 28);
        // in al, 0x70; in al, 0x60
        g.memory.write8(PORTS + 0x60 / 8, 1);
        assertThat(run("e470e460")).isEqualTo(0x7b);
        assertThat(get(0x78)).isEqualTo(0x60 << 16 | 1 << 9 | 1 << 4 | 1);
        assertThat(get(0x80)).isEqualTo(INNER + 4);
        g.resume(Guest.CODE);
        set(GUEST_RIP, INNER);
        // mov ecx, 0xc0000082; rdmsr; wrmsr
        g.memory.write8(MSRS + 0x800 + 0x82 / 4, 1 << 5);
        assertThat(run("b9820000c00f320f30")).isEqualTo(0x7c);
        assertThat(get(0x78)).isEqualTo(1);
        assertThat(get(GUEST_RIP)).isEqualTo(INNER + 7);
    }

    @Test
    void interrupt_waitsForTheHypervisor() {
        // vmrun; stgi; hlt
        g.code(Guest.CODE, "b8000003000f01d80f01dcf4");
        leaving(1);
        set(0x60, 1 << 24);
        g.cpu.systemFlags |= Flags.IF;
        g.interrupts.vector = 0x33;
        g.code(INNER, "ebfe");
        assertThat(g.runToHandler()).isEqualTo(0x33);
        assertThat(get(0x70)).isEqualTo(0x60);
        assertThat(g.stack64(0)).isEqualTo(Guest.CODE + 11);
    }

    @Test
    void interruptWindow_opensWithTheFlag() {
        leaving(HLT | 1 << 4);
        // An interrupt of priority 1 waits.
        set(0x60, 1 << 24 | 1 << 20 | 1 << 16 | 1 << 8);
        // nop; sti; nop; nop
        assertThat(run("90fb9090")).isEqualTo(0x64);
        assertThat(get(GUEST_RIP)).isBetween(INNER + 2, INNER + 3);
    }

    @Test
    void kick_findsTheHypervisor() {
        // vmrun; stgi; jmp to itself
        g.code(Guest.CODE, "b8000003000f01d80f01dcebfe");
        leaving(1);
        g.code(INNER, "ebfe");
        Thread _ =
                Thread.ofPlatform()
                        .start(() -> {
                            while (g.cpu.guest == null) {
                                Thread.onSpinWait();
                            }
                            g.cpu.attend(Cpu.ATTENTION_KICK);
                        });
        assertThat(g.run()).isInstanceOf(VcpuExit.Kicked.class);
        assertThat(g.cpu.guest).isNull();
        assertThat(g.cpu.gif).isTrue();
        assertThat(StateCodec.save(g.cpu).rip()).isEqualTo(Guest.CODE + 11);
        assertThat(get(0x70)).isEqualTo(0x60);
    }

    @Test
    void kick_ofAHypervisorThatHalts_runsNothingBehindThat() {
        // clgi; hlt; mov eax, 1
        g.code(Guest.CODE, "0f01ddf4b801000000");
        assertThat(g.runToHandler()).isEqualTo(-1);
        g.cpu.attend(Cpu.ATTENTION_KICK);
        assertThat(g.run()).isInstanceOf(VcpuExit.Kicked.class);
        assertThat(g.cpu.rip).isEqualTo(Guest.CODE + 4);
        assertThat(g.cpu.halted).isTrue();
    }

    @Test
    void block_thatMakesNoSense_isRefused() {
        set(0x558, 1L << 31);
        assertThat(run("f4")).isEqualTo(-1);
        g.resume(Guest.CODE);
        // mov eax, 0x30001; vmrun
        g.code(Guest.CODE, "b8010003000f01d8f4");
        g.cpu.gif = true;
        assertThat(g.runToHandler()).isEqualTo(13);
    }

    @Test
    void withoutTheFeature_thereAreNoSuchInstructions() {
        g.cpu.efer &= ~(1L << 12);
        g.cpu.cpuid = new CpuidTable(CpuidTable.max().cpuid(0, 1, Msrs.TSC_HERTZ));
        g.interpreter.decodeAnew();
        assertThat(g.runToHandler()).isEqualTo(6);
    }
}
