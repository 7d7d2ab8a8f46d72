package io.queztl.vmm.snapshot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.limits.SecondCase;
import io.queztl.linux.HostFile;
import io.queztl.linux.Memfd;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.memory.RamFile;
import io.queztl.testkit.random.Seeds;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Objects;
import java.util.Random;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Memories of which only the changes are kept. */
@Timeout(600)
class MemoryChangesTest {
    private static final int PAGE = 4096;
    private static final int BYTES = 12 << 20;
    private static final int CHANGES = 4;

    @TempDir Path folder = Path.of("");

    /** Saves a memory; only its changes if there was one before. */
    private int save(byte[] content, int change) throws IOException {
        try (Memfd memfd = Memfd.create("test", BYTES);
                HostFile memory = memfd.open();
                Arena arena = Arena.ofConfined()) {
            MemorySegment page = arena.allocate(PAGE);
            for (int at = 0; at < BYTES; at += PAGE) {
                MemorySegment.copy(MemorySegment.ofArray(content), at, page, 0, PAGE);
                if (page.mismatch(MemorySegment.ofArray(new byte[PAGE])) >= 0) {
                    memory.writeAll(at, page);
                }
            }
            Path file = folder.resolve(SavedMemory.name(change));
            if (change == 0) {
                return MemoryFile.write(file, memory, true);
            }
            try (SavedMemory earlier = SavedMemory.open(folder, change - 1)) {
                return MemoryChanges.write(file, memory, earlier, () -> false);
            }
        }
    }

    /** Pages alone, many together, and zeros. */
    private static void change(byte[] content, Random random) {
        for (int i = 0; i < 60; i++) {
            int pages = 1 + random.nextInt(random.nextInt(8) == 0 ? 200 : 4);
            int from = random.nextInt(BYTES / PAGE - pages) * PAGE;
            byte[] bytes = new byte[pages * PAGE];
            if (random.nextInt(3) > 0) {
                random.nextBytes(bytes);
            }
            System.arraycopy(bytes, 0, content, from, bytes.length);
        }
    }

    private static int mismatch(MemorySegment memory, byte[] expected) {
        return (int) memory.mismatch(MemorySegment.ofArray(expected));
    }

    @Test
    void changes_areWhatTheMemoryWasAtEachTime() throws Exception {
        long seed = Seeds.seed("MemoryChangesTest");
        Random random = new Random(seed);
        byte[] content = new byte[BYTES];
        byte[][] then = new byte[CHANGES + 1][];
        int[] checksums = new int[CHANGES + 1];
        for (int i = 0; i <= CHANGES; i++) {
            change(content, random);
            then[i] = content.clone();
            checksums[i] = save(content, i);
        }
        for (int i = 0; i <= CHANGES; i++) {
            try (SavedMemory saved = SavedMemory.open(folder, i);
                    Arena arena = Arena.ofConfined()) {
                MemorySegment all = arena.allocate(BYTES);
                saved.read(0, all);
                assertThat(mismatch(all, then[i])).as("seed %d, change %d", seed, i).isEqualTo(-1);
                assertThat(saved.checksum()).isEqualTo(checksums[i]);
            }
            try (GuestMemory ram =
                    new GuestMemory(
                            BYTES,
                            GuestMemory.LOW_RAM_LIMIT,
                            0,
                            SavedMemory.open(folder, i).backing())) {
                assertThat(mismatch(ram.ram(), then[i])).as("seed %d", seed).isEqualTo(-1);
                ram.write64(PAGE, 7);
                RamFile file = Objects.requireNonNull(ram.file());
                file.prepare();
                while (!file.settle(1)) {
                    // piece by piece
                }
                ByteBuffer.wrap(then[i]).order(java.nio.ByteOrder.LITTLE_ENDIAN).putLong(PAGE, 7);
                assertThat(mismatch(ram.ram(), then[i])).as("seed %d", seed).isEqualTo(-1);
            }
        }
    }

    @Test
    void fewChanges_takeFewBytes() throws Exception {
        byte[] content = new byte[BYTES];
        new Random(1).nextBytes(content);
        save(content, 0);
        Arrays.fill(content, 5 * PAGE, 9 * PAGE, (byte) 0);
        content[100 * PAGE + 7]++;
        content[BYTES - 1]++;
        save(content, 1);
        assertThat(folder.resolve("memory.1")).hasSize(3 * PAGE + 3 * PageRuns.BYTES);
        save(content, 2);
        assertThat(folder.resolve("memory.2")).hasSize(PAGE);
    }

    @Test
    void changesOutsideOfTheMemory_areRefused() throws Exception {
        byte[] content = new byte[BYTES];
        save(content, 0);
        content[BYTES - 1] = 1;
        save(content, 1);
        assertThatThrownBy(() ->
                        new GuestMemory(
                                BYTES - PAGE,
                                GuestMemory.LOW_RAM_LIMIT,
                                0,
                                SavedMemory.open(folder, 1).backing()))
                .isInstanceOf(IllegalArgumentException.class);
    }

    @Test
    @SecondCase
    void damagedFiles_areReadOrRefused() throws Exception {
        long seed = Seeds.seed("MemoryChangesTest");
        byte[] content = new byte[BYTES];
        save(content, 0);
        change(content, new Random(seed));
        save(content, 1);
        Path file = folder.resolve("memory.1");
        byte[] good = Files.readAllBytes(file);
        int runs = ByteBuffer.wrap(good).getInt(12) * PageRuns.BYTES;
        for (int i = 0; i < (Seeds.all() ? 50_000 : 500); i++) {
            Random random = new Random(seed + i);
            byte[] bad = good.clone();
            for (int n = random.nextInt(3); n >= 0; n--) {
                int at =
                        random.nextBoolean()
                                ? random.nextInt(20)
                                : good.length - 1 - random.nextInt(runs);
                bad[at] = (byte) (random.nextBoolean() ? random.nextInt() : random.nextInt(3) - 1);
            }
            if (random.nextInt(8) == 0) {
                bad = Arrays.copyOf(bad, random.nextInt(bad.length));
            }
            if (random.nextInt(4) > 0 && bad.length == good.length) {
                CRC32C crc = new CRC32C();
                crc.update(bad, good.length - runs, runs);
                ByteBuffer.wrap(bad).putInt(16, (int) crc.getValue());
            }
            Files.write(file, bad);
            try (SavedMemory saved = SavedMemory.open(folder, 1)) {
                int _ = saved.checksum();
                new GuestMemory(BYTES, GuestMemory.LOW_RAM_LIMIT, 0, saved.backing()).close();
            } catch (IOException | IllegalArgumentException e) {
                assertThat(e).as("replay with -Dqueztl.seed=%d", seed + i).hasMessageMatching(".+");
            }
        }
    }
}
