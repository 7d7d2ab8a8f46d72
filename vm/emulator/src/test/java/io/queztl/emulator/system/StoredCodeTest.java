package io.queztl.emulator.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.queztl.emulator.ExecutionMode;
import io.queztl.emulator.interpret.StoredCode;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Objects;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A VM that uses the translations of an earlier one computes what it would without them. */
@Timeout(600)
final class StoredCodeTest {
    private static final int ROUNDS = 20;
    private static final long FUNCTION = 0x5000;

    /**
     * {@code mov r8d, 20; 1: call 0x5000; cpuid; dec r8d; jnz 1b; hlt}; CPUID leaves machine code.
     */
    private static final String LOOP = "41b814000000e8f53f00000fa241ffc875f4f4";

    /** {@code add r9, 3; ret}, and the same with 5. */
    private static final String THREE = "4983c103c3", FIVE = "4983c105c3";

    @TempDir Path folder = Path.of("");
    private Path file = Path.of("");

    private static Guest guest(String function) {
        Guest g = Guest.longMode(ExecutionMode.AUTO);
        assumeThat(g.cpu.shared.hostCode).as("executable memory and a CPU with AVX").isNotNull();
        g.code(Guest.CODE, LOOP);
        g.code(FUNCTION, function);
        return g;
    }

    private static StoredCode stored(Guest g) {
        return new StoredCode(g.cpu, Objects.requireNonNull(g.cpu.shared.hostCode));
    }

    private static long run(Guest g) {
        g.cpu.r[9] = 0;
        g.resume(Guest.CODE);
        assertThat(g.runToHandler()).isEqualTo(-1);
        return g.cpu.r[9];
    }

    @BeforeEach
    void writeArchive() throws IOException {
        file = folder.resolve("translations");
        try (Guest g = guest(THREE);
                OutputStream out = Files.newOutputStream(file)) {
            assertThat(run(g)).isEqualTo(3 * ROUNDS);
            stored(g).write(out);
        }
    }

    @Test
    void samePages_runAsMachineCodeFromTheStart() throws IOException {
        try (Guest g = guest(THREE)) {
            stored(g).open(file);
            assertThat(run(g)).isEqualTo(3 * ROUNDS);
            assertThat(g.cpu.counters.storedRegions).isEqualTo(2);
            assertThat(g.cpu.counters.interpreted)
                    .as("CPUID, HLT, and the first write and read of the stack")
                    .isEqualTo(ROUNDS + 3);
        }
    }

    @Test
    void pageWithOtherContent_getsNoStoredCode() throws IOException {
        try (Guest g = guest(FIVE)) {
            stored(g).open(file);
            assertThat(run(g)).isEqualTo(5 * ROUNDS);
            assertThat(g.cpu.counters.storedRegions).isEqualTo(1);
        }
    }

    @Test
    void pageThatIsWrittenLater_losesItsStoredCode() throws IOException {
        try (Guest g = guest(THREE)) {
            stored(g).open(file);
            assertThat(run(g)).isEqualTo(3 * ROUNDS);
            g.cpu.mem.store8(FUNCTION + 3, 5);
            assertThat(run(g)).isEqualTo(5 * ROUNDS);
            g.code(FUNCTION, THREE);
            assertThat(run(g)).isEqualTo(3 * ROUNDS);
        }
    }

    @Test
    void damagedOrShortenedFile_isRefusedOrUsedInPart() throws IOException {
        byte[] whole = Files.readAllBytes(file);
        Random random = new Random(35);
        for (int round = 0; round < 100; round++) {
            byte[] bytes =
                    Arrays.copyOf(
                            whole,
                            round % 10 == 0 ? random.nextInt(1, whole.length) : whole.length);
            // The lengths, the code and the index are at the two ends.
            int at =
                    round % 3 == 0
                            ? random.nextInt(16)
                            : bytes.length - 1 - random.nextInt(round % 3 == 1 ? 40 : 400);
            bytes[Math.clamp(at, 0, bytes.length - 1)] ^= (byte) (1 << random.nextInt(8));
            try (Guest g = guest(THREE)) {
                try {
                    stored(g).open(Files.write(folder.resolve("damaged" + round), bytes));
                } catch (IOException e) {
                    assertThat(e).hasMessageContaining("damaged" + round);
                }
                assertThat(run(g)).isEqualTo(3 * ROUNDS);
                assertThat(g.cpu.counters.storedRegions).as("round %d", round).isLessThan(2);
            }
        }
    }
}
