package io.queztl.emulator.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.emulator.ExecutionMode;
import io.queztl.emulator.cpu.Cpu;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Hot direct calls reach what the interpreter reaches, while their callees move and change. */
@Timeout(600)
final class LinkedCallsTest {
    private static final long SEED = 70;
    private static final int ROUNDS = 1500, PAGES = 4, FUNCTIONS = 3;

    /** The linear pages of the functions, and two physical pages for each. */
    private static final long LINEAR = 0x40000, PHYSICAL = 0x50000;

    /** Between two functions, so that only the first in a page is aligned. */
    private static final int SPACING = 67;

    private final Random random = new Random(SEED);

    @ParameterizedTest
    @EnumSource(names = {"AUTO", "HOST"})
    void randomRewritesAndRemappings_giveTheInterpretersResults(ExecutionMode mode) {
        try (Guest translated = Guest.longMode(mode);
                Guest interpreted = Guest.longMode(ExecutionMode.INTERPRETER)) {
            List<Guest> both = List.of(translated, interpreted);
            for (int frame = 0; frame < 2 * PAGES; frame++) {
                map(both, frame);
                for (int function = 0; function < FUNCTIONS; function++) {
                    rewrite(both, frame, function);
                }
            }
            // 1: call rsi; dec ecx; jnz 1b; hlt
            both.forEach(g -> g.code(Guest.CODE, "ffd6ffc975faf4"));
            for (int round = 0; round < ROUNDS; round++) {
                int frame = random.nextInt(2 * PAGES);
                switch (random.nextInt(6)) {
                    case 0 -> rewrite(both, frame, random.nextInt(FUNCTIONS));
                    case 1, 2 -> map(both, frame);
                    default -> {}
                }
                long first = address(random.nextInt(FUNCTIONS));
                assertThat(run(translated, first))
                        .as("seed %d, round %d", SEED, round)
                        .isEqualTo(run(interpreted, first));
            }
        }
    }

    private static long address(int number) {
        return LINEAR + 4096L * (number / FUNCTIONS) + (long) SPACING * (number % FUNCTIONS);
    }

    private static void map(List<Guest> both, int frame) {
        long linear = LINEAR + 4096L * (frame / 2);
        for (Guest g : both) {
            g.memory.write64(Guest.PT + 8 * (linear >> 12), (PHYSICAL + 4096L * frame) | 7);
            g.cpu.mem.flushPage(linear);
        }
    }

    /** Writes a function that changes ebx, and may call or jump to functions behind it. */
    private void rewrite(List<Guest> both, int frame, int function) {
        int number = frame / 2 * FUNCTIONS + function;
        // imul ebx, ebx, 33; add ebx, N
        StringBuilder code = new StringBuilder("6bdb2183c3%02x".formatted(random.nextInt(256)));
        for (int call = 0; call < 2 && number + 1 < PAGES * FUNCTIONS; call++) {
            long target = address(random.nextInt(number + 1, PAGES * FUNCTIONS));
            long distance = target - (address(number) + code.length() / 2 + 7);
            // All have one length, so that calls of either kind return to the same place.
            code.append(
                    switch (random.nextInt(6)) {
                        case 0 -> "b8" + hex(target) + "ffd0"; // mov eax, target; call rax
                        case 1 -> "6690e9" + hex(distance); // nop; jmp
                        default -> "6690e8" + hex(distance); // nop; call
                    });
        }
        long physical = PHYSICAL + 4096L * frame + (long) SPACING * function;
        both.forEach(g -> g.code(physical, code + "c3"));
    }

    private static String hex(long value) {
        return "%08x".formatted(Integer.reverseBytes((int) value));
    }

    private static List<Long> run(Guest g, long function) {
        long[] r = g.cpu.r;
        r[Cpu.RCX] = 40;
        r[Cpu.RSI] = function;
        r[Cpu.RDX]++;
        g.resume(Guest.CODE);
        assertThat(g.runToHandler()).isEqualTo(-1);
        return List.of(r[Cpu.RAX], r[Cpu.RBX], r[Cpu.RDX], r[Cpu.RSP], g.cpu.instructions);
    }
}
