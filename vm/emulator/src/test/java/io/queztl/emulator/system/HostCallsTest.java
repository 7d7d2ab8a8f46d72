package io.queztl.emulator.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.emulator.ExecutionMode;
import io.queztl.emulator.cpu.Cpu;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Hot calls and returns reach the code that is at their target now. */
@Timeout(600)
final class HostCallsTest {
    private static final int ROUNDS = 1000;
    private static final long CALLER = 0x40000, CALLEE = 0x41000, OTHER = 0x42000;

    /** {@code 1: call CALLEE; add ebx, N; dec ecx; jnz 1b; hlt} */
    private static final String LOOP = "e8fb0f000083c3%02xffc975f4f4";

    /** {@code invlpg [rbp]; nop3} and {@code mov rax, cr3; mov cr3, rax; nop} */
    private static final String INVLPG = "0f017d000f1f00", LOAD_CR3 = "0f20d80f22d890";

    private final Guest g = Guest.longMode(ExecutionMode.AUTO);

    @AfterEach
    void close() {
        g.close();
    }

    /** Runs the loop, whose callee stores a value and flushes a page when 100 rounds are left. */
    private long run(long address, long value, String flush, long page) {
        g.code(CALLER, LOOP.formatted(1));
        // cmp ecx, 100; jne 1f; mov [rdi], esi; FLUSH; 1: ret
        g.code(CALLEE, "83f96475098937" + flush + "c3");
        long[] r = g.cpu.r;
        r[Cpu.RBX] = 0;
        r[Cpu.RCX] = ROUNDS;
        r[Cpu.RDI] = address;
        r[Cpu.RSI] = value;
        r[Cpu.RBP] = page;
        g.resume(CALLER);
        assertThat(g.runToHandler()).isEqualTo(-1);
        return r[Cpu.RBX];
    }

    @ParameterizedTest
    @ValueSource(strings = {INVLPG, LOAD_CR3})
    void callerRemappedDuringTheCall_returnsToTheNewCode(String flush) {
        g.code(OTHER, LOOP.formatted(2));
        assertThat(run(Guest.PT + 8 * (CALLER >> 12), OTHER | 7, flush, CALLER))
                .isEqualTo(ROUNDS + 100);
    }

    @Test
    void callerRewrittenDuringTheCall_returnsToTheNewCode() {
        assertThat(run(CALLER + 5, 0xff02_c383L, "90".repeat(7), 0)).isEqualTo(ROUNDS + 100);
    }

    @ParameterizedTest
    @ValueSource(strings = {INVLPG, LOAD_CR3})
    void calleeRemapped_isCalledAtItsNewPlace(String flush) {
        g.code(OTHER, "ffc3c390909090" + flush + "c3"); // inc ebx; ret; the end of the old callee
        assertThat(run(Guest.PT + 8 * (CALLEE >> 12), OTHER | 7, flush, CALLEE))
                .isEqualTo(ROUNDS + 99);
    }
}
