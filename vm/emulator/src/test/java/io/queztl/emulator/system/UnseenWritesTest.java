package io.queztl.emulator.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.emulator.ExecutionMode;
import io.queztl.emulator.cpu.Cpu;
import io.queztl.machine.memory.GuestMemory;
import java.lang.foreign.MemorySegment;
import java.util.HexFormat;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.EnumSource;

/** Code that a host device overwrites, which tells nobody. */
@ParameterizedClass
@EnumSource(
        value = ExecutionMode.class,
        names = {"INTERPRETER", "TRANSLATOR", "HOST"})
final class UnseenWritesTest {
    private static final long FUNCTION = 0x5000, PRELUDE = 0x4000;

    /** Functions are called at this distance from their physical address. */
    private static final long UPPER_HALF = 0xffff_8000_0000_0000L;

    /** MOV ECX, 50; l: CALL RSI; DEC ECX; JNZ l; HLT. */
    private static final String CALLS = "b932000000ffd6ffc975faf4";

    /** MOV EAX, Guest.CODE; JMP RAX. */
    private static final String TO_CALLS = "b800100000ffe0";

    private final Guest g;

    UnseenWritesTest(ExecutionMode mode) {
        GuestMemory memory = new GuestMemory(Guest.RAM);
        memory.allowUnseenWrites();
        g = Guest.longMode(mode, 1, memory);
        // For a kernel's global pages, machine code would walk the page tables by itself.
        g.cpu.cr4 |= 1 << 7;
        g.memory.write64(Guest.PT + 8 * (FUNCTION >> 12), FUNCTION | 0x123);
        g.memory.write64(Guest.PML4 + 8 * 256, 0x21000 | 3);
        g.cpu.updateMode();
        g.code(Guest.CODE, CALLS);
    }

    @AfterEach
    void close() {
        g.close();
    }

    private void dma(long address, String hex) {
        g.memory
                .ram()
                .asSlice(address)
                .copyFrom(MemorySegment.ofArray(HexFormat.of().parseHex(hex)));
    }

    /** ADD EDI, value; RET. */
    private static String adds(int value) {
        return "81c7%02x000000c3".formatted(value);
    }

    /** Returns what a function adds in each of its calls, if that is the same for all. */
    private double added(long start, long function) {
        g.cpu.r[Cpu.RDI] = 0;
        g.cpu.r[Cpu.RSI] = UPPER_HALF + function;
        g.resume(start);
        assertThat(g.runToHandler()).isEqualTo(-1);
        return g.cpu.r[Cpu.RDI] / 50.0;
    }

    /** Replaces the function a few times, and runs some instructions before the calls. */
    private void assertNewCodeRuns(String prelude, Runnable event) {
        g.code(PRELUDE, prelude + TO_CALLS);
        for (int value = 1; value <= 3; value++) {
            dma(FUNCTION, adds(value));
            event.run();
            assertThat(added(PRELUDE, FUNCTION)).isEqualTo(value);
        }
    }

    @Test
    void newMapping_runsTheNewCode() {
        assertNewCodeRuns("0f013e", () -> {}); // INVLPG [RSI]
    }

    @Test
    void accessToTheDevice_runsTheNewCode() {
        assertNewCodeRuns("", g.memory::writtenUnseen);
    }

    @Test
    void cpuid_runsTheNewCode() {
        assertNewCodeRuns("31c00fa2", () -> {});
    }

    @Test
    void interrupt_runsTheNewCode() {
        g.code(Guest.HANDLERS + 16 * 0x40, "48cf"); // IRETQ
        assertNewCodeRuns("fb9090fa", () -> g.interrupts.vector = 0x40); // STI; NOP; NOP; CLI
    }

    @Test
    void secondPageOfAnInstruction_isCheckedToo() {
        for (int value = 1; value <= 3; value++) {
            dma(FUNCTION + 4094, adds(value));
            g.memory.writtenUnseen();
            assertThat(added(Guest.CODE, FUNCTION + 4094)).isEqualTo(value);
        }
    }

    @Test
    void deviceThatUndoesTheCpusWrite_isNoticed() {
        // Another block keeps the page's copy alive.
        dma(FUNCTION + 64, adds(9));
        dma(FUNCTION, adds(1));
        assertThat(added(Guest.CODE, FUNCTION + 64)).isEqualTo(9);
        assertThat(added(Guest.CODE, FUNCTION)).isEqualTo(1);
        g.code(FUNCTION, adds(2));
        assertThat(added(Guest.CODE, FUNCTION)).isEqualTo(2);
        dma(FUNCTION, adds(1));
        g.memory.writtenUnseen();
        assertThat(added(Guest.CODE, FUNCTION)).isEqualTo(1);
    }

    @Test
    void dataBesideCode_costsNoDecoding() {
        dma(FUNCTION, adds(1));
        assertThat(added(Guest.CODE, FUNCTION)).isEqualTo(1);
        long decoded = g.cpu.counters.decodedBlocks;
        dma(FUNCTION + 64, "ff");
        g.memory.writtenUnseen();
        assertThat(added(Guest.CODE, FUNCTION)).isEqualTo(1);
        assertThat(g.cpu.counters.decodedBlocks).isEqualTo(decoded);
    }
}
