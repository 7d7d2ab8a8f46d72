package io.queztl.emulator.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.queztl.emulator.ExecutionMode;
import io.queztl.emulator.interpret.LateDecoder;
import io.queztl.emulator.interpret.NewCode;
import io.queztl.emulator.interpret.StoredCode;
import io.queztl.emulator.machinecode.RegionArchive;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A VM that uses the translations of an earlier one computes what it would without them. */
@Timeout(600)
final class StoredCodeTest {
    private static final String KEY = "a build";
    private static final int ROUNDS = 20;
    private static final long FUNCTION = 0x5000;

    /**
     * {@code mov r8d, 20; 1: call 0x5000; cpuid; dec r8d; jnz 1b; hlt}; CPUID leaves machine code.
     */
    private static final String LOOP = "41b814000000e8f53f00000fa241ffc875f4f4";

    /** {@code add r9, 3; ret}, and the same with 5. */
    private static final String THREE = "4983c103c3", FIVE = "4983c105c3";

    @TempDir Path folder = Path.of("");

    private static Guest guest(String function) {
        Guest g = Guest.longMode(ExecutionMode.AUTO);
        assumeThat(g.cpu.shared.hostCode).as("executable memory and a CPU with AVX").isNotNull();
        g.code(Guest.CODE, LOOP);
        g.code(FUNCTION, function);
        return g;
    }

    private static StoredCode stored(Guest g) {
        StoredCode stored = new StoredCode(g.cpu, Objects.requireNonNull(g.cpu.shared.hostCode));
        NewCode _ = stored.start();
        return stored;
    }

    private static long run(Guest g) {
        g.cpu.r[9] = 0;
        g.resume(Guest.CODE);
        assertThat(g.runToHandler()).isEqualTo(-1);
        return g.cpu.r[9];
    }

    @BeforeEach
    void writeArchive() throws IOException {
        runAndStore(THREE, 3);
    }

    /** Returns how many regions were loaded. */
    private long runAndStore(String function, int sum) throws IOException {
        StoredCode stored;
        long loaded;
        try (Guest g = guest(function)) {
            stored = stored(g);
            if (Files.exists(folder.resolve("regions"))) {
                stored.open(folder, KEY);
            }
            assertThat(run(g)).isEqualTo(sum * ROUNDS);
            loaded = g.cpu.counters.storedRegions;
            int _ = stored.collect();
            stored.close();
        }
        // As from a confined runner.
        ByteArrayOutputStream sent = new ByteArrayOutputStream();
        stored.start().moveTo(sent);
        NewCode received = NewCode.read(new ByteArrayInputStream(sent.toByteArray()));
        assertThat(received.describe()).isEqualTo(stored.start().describe());
        assertThat(received.write(folder, KEY, null, stored.hostCode(), () -> true)).isTrue();
        return loaded;
    }

    @Test
    void laterVms_addOnlyWhatIsNew() throws IOException {
        assertThat(runAndStore(FIVE, 5)).isEqualTo(1);
        long bytes = Files.size(folder.resolve("regions"));
        assertThat(runAndStore(FIVE, 5)).isEqualTo(2);
        assertThat(runAndStore(THREE, 3)).isEqualTo(2);
        assertThat(folder.resolve("regions")).hasSize(bytes);
    }

    @Test
    void packagedArchive_servesPagesThatTheOwnLacks_andHasOnlyPortableCode(
            @TempDir Path packaged, @TempDir Path own) throws IOException {
        // pclmulqdq xmm0, xmm0, 0; ret
        String beyondV3 = "660f3a44c000c3";
        runAndStore(beyondV3, 0);
        try (Guest g = guest(THREE);
                RegionArchive source = new RegionArchive(folder, KEY)) {
            StoredCode stored = stored(g);
            stored.start().copyPortable(source, packaged, "a package", stored.hostCode());
        }

        for (String function : List.of(THREE, beyondV3)) {
            try (Guest g = guest(function);
                    RegionArchive archive = new RegionArchive(packaged, "a package")) {
                StoredCode stored = stored(g);
                stored.usePackaged(archive);
                boolean portable = function.equals(THREE);
                assertThat(run(g)).isEqualTo(portable ? 3 * ROUNDS : 0);
                assertThat(g.cpu.counters.storedRegions).isEqualTo(portable ? 2 : 1);
                int _ = stored.collect();
                stored.start().write(own, KEY, archive, stored.hostCode(), () -> true);
                assertThat(Files.size(own.resolve("regions")) == 0).isEqualTo(portable);
            }
        }
    }

    @Test
    void archiveOfAnotherKey_isIgnored() throws IOException {
        try (Guest g = guest(THREE)) {
            stored(g).open(folder, "another build");
            assertThat(run(g)).isEqualTo(3 * ROUNDS);
            assertThat(g.cpu.counters.storedRegions).isZero();
        }
    }

    @Test
    void samePages_runAsMachineCodeFromTheStart() throws IOException {
        try (Guest g = guest(THREE)) {
            stored(g).open(folder, KEY);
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
            stored(g).open(folder, KEY);
            assertThat(run(g)).isEqualTo(5 * ROUNDS);
            assertThat(g.cpu.counters.storedRegions).isEqualTo(1);
        }
    }

    @Test
    void pageThatIsWrittenLater_losesItsStoredCode() throws IOException {
        try (Guest g = guest(THREE)) {
            stored(g).open(folder, KEY);
            assertThat(run(g)).isEqualTo(3 * ROUNDS);
            g.cpu.mem.store8(FUNCTION + 3, 5);
            assertThat(run(g)).isEqualTo(5 * ROUNDS);
            g.code(FUNCTION, THREE);
            assertThat(run(g)).isEqualTo(3 * ROUNDS);
        }
    }

    /** The stored entry leads to a newer region, which is dropped with the block. */
    @Test
    void blockThatIsDecodedAgain_afterItsStoredEntryWasReplaced_runs() throws IOException {
        // add r9, 3; ret; jmp 0x5000
        String function = THREE + "ebf9";
        runAndStore(function, 3);
        try (Guest g = guest(function)) {
            stored(g).open(folder, KEY);
            // The loop calls the jump, which is not stored, and becomes hot.
            g.code(Guest.CODE, LOOP.replace("e8f53f", "e8fa3f"));
            for (int n = 0; n < 3; n++) {
                assertThat(run(g)).isEqualTo(3 * ROUNDS);
            }
            LateDecoder.decode(g.cpu, FUNCTION);
            assertThat(run(g)).isEqualTo(3 * ROUNDS);
        }
    }

    @Test
    void damagedOrShortenedFile_isUsedInPartAndRepaired() throws IOException {
        List<Path> files = List.of(folder.resolve("regions"), folder.resolve("index"));
        byte[][] whole = {Files.readAllBytes(files.get(0)), Files.readAllBytes(files.get(1))};
        Random random = new Random(35);
        for (int round = 0; round < 100; round++) {
            int which = round % 4 / 3;
            int length = whole[which].length;
            byte[] bytes =
                    Arrays.copyOf(
                            whole[which], round % 7 == 0 ? random.nextInt(1, length) : length);
            // The lengths and the code are at the two ends.
            int at =
                    round % 3 == 0
                            ? random.nextInt(16)
                            : bytes.length - 1 - random.nextInt(round % 3 == 1 ? 16 : 400);
            bytes[Math.clamp(at, 0, bytes.length - 1)] ^= (byte) (1 << random.nextInt(8));
            Files.write(files.get(which), bytes);
            Files.write(files.get(1 - which), whole[1 - which]);
            assertThat(runAndStore(THREE, 3)).as("round %d", round).isLessThan(2);
            assertThat(runAndStore(THREE, 3)).as("round %d", round).isEqualTo(2);
        }
    }
}
