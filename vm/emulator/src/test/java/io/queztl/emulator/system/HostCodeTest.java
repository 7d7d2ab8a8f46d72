package io.queztl.emulator.system;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.queztl.emulator.ExecutionMode;
import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.interpret.Interpreter;
import io.queztl.machine.cpu.VcpuExit;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Guests whose machine code goes while others run it: it is rewritten, or does not fit. */
@Timeout(600)
final class HostCodeTest {
    private static final String PROPERTY = "queztl.cpu.code";

    /** Room for some hundred small regions besides what is kept free. */
    private static final int SMALL = (1 << 20) + 40_000;

    private static final int FUNCTIONS = 300;
    private static final long FUNCTION = 0x40000;

    /** The sum of what the functions add. */
    private static final long SUM = FUNCTIONS * (FUNCTIONS - 1L) / 2;

    /** A function that two vCPUs write to. */
    private static final long SHARED = 0x5000;

    private static final long SECOND_STACK = 0xe000;

    private @org.jspecify.annotations.Nullable String before;

    @BeforeEach
    void makeCodeMemorySmall() {
        before = System.setProperty(PROPERTY, Integer.toString(SMALL));
    }

    @AfterEach
    void restore() {
        if (before == null) {
            System.clearProperty(PROPERTY);
        } else {
            System.setProperty(PROPERTY, before);
        }
    }

    private static Guest guest(int vcpus) {
        Guest g = Guest.longMode(ExecutionMode.HOST, vcpus);
        assumeThat(g.cpu.shared.hostCode).as("executable memory and a CPU with AVX").isNotNull();
        return g;
    }

    private static void functions(Guest g) {
        // 1: mov eax, 0x40000; mov ecx, ebp; 2: call rax; add eax, 0x1000; dec ecx; jnz 2b;
        // dec edx; jnz 1b; hlt
        g.code(Guest.CODE, "b80000040089e9ffd00500100000ffc975f5ffca75eaf4");
        for (int n = 0; n < FUNCTIONS; n++) {
            // add rbx, n; ret
            g.code(FUNCTION + 4096L * n, "4881c3%02x%02x0000c3".formatted(n & 0xff, n >> 8));
        }
    }

    private static void prepare(Cpu c, int rounds) {
        c.r[Cpu.RBX] = 0;
        c.r[Cpu.RBP] = FUNCTIONS;
        c.r[Cpu.RDX] = rounds;
    }

    @Test
    void moreCodeThanFits_isMadeAnew() {
        try (Guest g = guest(1)) {
            functions(g);
            prepare(g.cpu, 5);
            assertThat(g.runToHandler()).isEqualTo(-1);
            assertThat(g.cpu.r[Cpu.RBX]).isEqualTo(5 * SUM);
            assertThat(regions(g, "evictions")).isGreaterThan(3);
            assertThat(regions(g, "evicted")).isGreaterThan(3 * FUNCTIONS);
            assertThat(regions(g, "failed")).isZero();
        }
    }

    @Test
    void moreCodeThanFits_whileAnotherVcpuRunsIt_resultsStay() throws Exception {
        try (Guest g = guest(2)) {
            functions(g);
            Cpu second = g.second();
            second.r[Cpu.RSP] = SECOND_STACK;
            prepare(g.cpu, 60);
            prepare(second, 60);
            runBoth(g, second);
            assertThat(List.of(g.cpu.r[Cpu.RBX], second.r[Cpu.RBX]))
                    .containsExactly(60 * SUM, 60 * SUM);
            assertThat(regions(g, "evictions")).isGreaterThan(10);
        }
    }

    @Test
    void twoVcpus_rewriteAFunctionAndCallIt_eachFindsWhatItWrote() throws Exception {
        try (Guest g = guest(2)) {
            // 1: mov eax, 1; lock xadd [0x5001], eax; mov ebx, eax; call 0x5000; cmp eax, ebx;
            // jbe 2f; dec ecx; jnz 1b; hlt; 2: ud2
            g.code(Guest.CODE, "b801000000f00fc104250150000089c3e8eb3f000039d87605ffc975e3f40f0b");
            // mov eax, 0; ret
            g.code(SHARED, "b800000000c3");
            Cpu second = g.second();
            second.r[Cpu.RSP] = SECOND_STACK;
            int rounds = 20_000;
            g.cpu.r[Cpu.RCX] = rounds;
            second.r[Cpu.RCX] = rounds;
            runBoth(g, second);
            assertThat(List.of(g.cpu.r[Cpu.RCX], second.r[Cpu.RCX])).containsExactly(0L, 0L);
            assertThat(g.memory.read32(SHARED + 1)).isEqualTo(2 * rounds);
            assertThat(regions(g, "invalidated")).isPositive();
        }
    }

    /** Runs two vCPUs to their HLT. */
    private static void runBoth(Guest g, Cpu second) throws Exception {
        Interpreter other = new Interpreter(second);
        try (ExecutorService threads = Executors.newFixedThreadPool(2)) {
            Future<VcpuExit> a = threads.submit(() -> run(g.cpu, g.interpreter));
            Future<VcpuExit> b = threads.submit(() -> run(second, other));
            assertThat(List.of(a.get(), b.get())).allMatch(exit -> exit instanceof VcpuExit.Halted);
        }
    }

    private static VcpuExit run(Cpu c, Interpreter interpreter) {
        c.thread = Thread.currentThread();
        c.shared.exclusive.enter(c);
        try {
            return interpreter.run();
        } finally {
            c.shared.exclusive.leave(c);
        }
    }

    private static long regions(Guest g, String name) {
        return requireNonNull(
                        requireNonNull(g.cpu.shared.sight.statistics().get("regions")).get(name))
                .longValue();
    }
}
