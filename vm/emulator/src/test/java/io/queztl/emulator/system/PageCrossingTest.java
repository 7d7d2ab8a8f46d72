package io.queztl.emulator.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.emulator.ExecutionMode;
import io.queztl.emulator.cpu.Cpu;
import java.lang.foreign.ValueLayout;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** String instructions over scattered pages do the same in machine code as in the interpreter. */
class PageCrossingTest {
    private static final int PAGE = 4096, PAGES = 8, DATA = 0x40000, PAGE_FAULT = 14;

    /** Present, writable, accessed and dirty, so that machine code fills its own TLB. */
    private static final int READY = 0x63;

    @ParameterizedTest
    @ValueSource(strings = {"f3a4", "66f3a5", "f3a5", "f348a5", "f3aa", "66f3ab", "f3ab", "f348ab"})
    void repeatedInstruction_leavesTheSameState_alsoAtAFault(String instruction) {
        try (Guest translated = guest(ExecutionMode.HOST, instruction);
                Guest interpreted = guest(ExecutionMode.INTERPRETER, instruction)) {
            Random seeds = new Random(1);
            for (int round = 0; round < 200; round++) {
                long seed = seeds.nextLong();
                assertThat(run(translated, seed))
                        .as("seed %d", seed)
                        .isEqualTo(run(interpreted, seed));
            }
            assertThat(translated.cpu.r[Cpu.RBX]).as("CR2").isEqualTo(DATA + PAGES * PAGE);
        }
    }

    /** Maps the data's pages in reverse order, and none behind them. */
    private static Guest guest(ExecutionMode mode, String instruction) {
        Guest g = Guest.longMode(mode);
        for (int page = 0; page <= PAGES; page++) {
            long entry = page == PAGES ? 0 : DATA + (PAGES - 1L - page) * PAGE + READY;
            g.memory.write64(Guest.PT + 8L * (DATA / PAGE + page), entry);
        }
        g.code(Guest.CODE, instruction + "f4");
        g.code(Guest.HANDLERS + 16L * PAGE_FAULT, "0f20d3f4"); // mov rbx, cr2; hlt
        return g;
    }

    private static List<Long> run(Guest g, long seed) {
        Random random = new Random(seed);
        byte[] data = new byte[PAGES * PAGE];
        random.nextBytes(data);
        g.memory.write(DATA, data);
        long[] r = g.cpu.r;
        int alignment = random.nextBoolean() ? -8 : -1;
        r[Cpu.RSI] = (DATA + random.nextInt(data.length)) & alignment;
        r[Cpu.RDI] = (DATA + random.nextInt(data.length)) & alignment;
        r[Cpu.RCX] = random.nextInt(1 << random.nextInt(1, 15));
        r[Cpu.RAX] = random.nextLong();
        r[Cpu.RSP] = Guest.STACK;
        g.resume(Guest.CODE);
        int _ = g.runToHandler();
        long content =
                Arrays.hashCode(
                        g.memory.ram().asSlice(DATA, data.length).toArray(ValueLayout.JAVA_BYTE));
        return List.of(g.cpu.rip, r[Cpu.RSI], r[Cpu.RDI], r[Cpu.RCX], r[Cpu.RBX], content);
    }
}
