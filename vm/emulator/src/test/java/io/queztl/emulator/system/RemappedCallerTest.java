package io.queztl.emulator.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.emulator.ExecutionMode;
import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.interpret.OwnRegion;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Translated code that calls translated code, which returns when other code is mapped where the
 * caller was. Both forms of a caller; the interpreter runs only what no region was made of.
 */
@ParameterizedClass
@ValueSource(booleans = {false, true})
final class RemappedCallerTest {
    private static final long CALLER = 0x2000, FUNCTION = 0x3000, INNER = 0x4000, OTHER = 0x5000;

    /** XOR DWORD PTR [0x23010], 0x7000; INVLPG [0x2000]; RET. */
    private static final String REMAP = "81342510300200007000000f013c2500200000c3";

    /** Distance of the RET. */
    private static final int REMAPPED = 19;

    private final boolean hot;
    private final Guest g = Guest.longMode(ExecutionMode.INTERPRETER);

    RemappedCallerTest(boolean hot) {
        this.hot = hot;
    }

    @BeforeEach
    void fillTlb() {
        // Hot regions leave what the TLB does not have to the interpreter.
        g.cpu.mem.checkWrite(Guest.STACK - 8, 8);
        g.cpu.mem.checkRead(Guest.STACK - 8, 8);
    }

    @AfterEach
    void close() {
        g.close();
    }

    private void assertNewCodeRuns(long start) {
        g.cpu.rip = start;
        assertThat(g.runToHandler()).isEqualTo(-1);
        assertThat(g.cpu.r[Cpu.RAX]).isEqualTo(3);
        assertThat(g.cpu.counters.interpreted).as("MOV and HLT of the new code").isEqualTo(2);
    }

    @Test
    void functionThatRemapsItsCaller_returnsToTheNewCode() {
        // call 0x3000; mov eax, 1; hlt
        g.code(CALLER, "e8fb0f0000b801000000f4");
        g.code(OTHER + 5, "b803000000f4");
        g.code(FUNCTION, REMAP);
        OwnRegion.make(g.cpu, hot, CALLER, CALLER + 5);
        OwnRegion.make(g.cpu, false, FUNCTION);
        OwnRegion.make(g.cpu, false, FUNCTION + REMAPPED);
        assertNewCodeRuns(CALLER);
    }

    @Test
    void functionThatRemapsItsCallersCaller_returnsToTheNewCode() {
        // call 0x3000; mov eax, 1; hlt
        g.code(CALLER, "e8fb0f0000b801000000f4");
        g.code(OTHER + 5, "b803000000f4");
        // call 0x4000; ret
        g.code(FUNCTION, "e8fb0f0000c3");
        g.code(INNER, REMAP);
        OwnRegion.make(g.cpu, hot, CALLER, CALLER + 5);
        OwnRegion.make(g.cpu, hot, FUNCTION, FUNCTION + 5);
        OwnRegion.make(g.cpu, false, INNER);
        OwnRegion.make(g.cpu, false, INNER + REMAPPED);
        assertNewCodeRuns(CALLER);
    }

    @Test
    void functionThatRemapsTheSecondPageOfItsCaller_returnsToTheNewCode() {
        // call 0x3000, up to the end of the page; mov eax, 1; hlt
        g.code(CALLER - 5, "e800100000b801000000f4");
        g.code(OTHER, "b803000000f4");
        g.code(FUNCTION, REMAP);
        OwnRegion.make(g.cpu, hot, CALLER - 5, CALLER);
        OwnRegion.make(g.cpu, false, FUNCTION);
        OwnRegion.make(g.cpu, false, FUNCTION + REMAPPED);
        assertNewCodeRuns(CALLER - 5);
    }
}
