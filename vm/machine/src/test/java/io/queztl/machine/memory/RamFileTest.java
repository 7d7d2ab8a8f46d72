package io.queztl.machine.memory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.queztl.linux.HostFile;
import io.queztl.linux.Mmap;
import io.queztl.linux.SparseCopy;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RamFileTest {
    private static final int PAGE = 4096;
    private static final long BYTES = 40 << 20;

    @TempDir Path folder = Path.of("");

    private static long first(HostFile file, long offset) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment value = arena.allocate(Long.BYTES);
            file.read(offset, value, new long[1], new long[] {Long.BYTES}, 1);
            return value.get(ValueLayout.JAVA_LONG, 0);
        }
    }

    private static RamFile file(GuestMemory memory) {
        return Objects.requireNonNull(memory.file());
    }

    private static void settle(RamFile file) {
        file.prepare();
        while (!file.settle(1)) {
            // One piece at a time: as many steps as it can have.
        }
    }

    @Test
    void frozenContent_staysWhileTheGuestWrites() {
        try (GuestMemory memory = new GuestMemory(BYTES)) {
            RamFile file = file(memory);
            memory.write64(0, 1);
            memory.write64(20 << 20, 2);
            try (HostFile frozen = file.freeze()) {
                memory.write64(0, 3);
                memory.write64(PAGE, 4);
                memory.discard(20 << 20, PAGE);
                assertThat(first(frozen, 0)).isEqualTo(1);
                assertThat(first(frozen, PAGE)).isZero();
                assertThat(first(frozen, 20 << 20)).isEqualTo(2);

                settle(file);

                assertThat(first(frozen, 0)).isEqualTo(3);
                assertThat(first(frozen, 20 << 20)).isZero();
                memory.write64(2 * PAGE, 5);
                assertThat(first(frozen, 2 * PAGE)).isEqualTo(5);
            }
            assertThat(memory.read64(0)).isEqualTo(3);
            assertThat(memory.read64(PAGE)).isEqualTo(4);
            assertThat(memory.read64(20 << 20)).isZero();
        }
    }

    @Test
    void restoredMemory_isLiveWhereTheSnapshotHasNothing() throws IOException {
        long bytes = 100 << 20, saved = (48 << 20) - PAGE, empty = 16 << 20, last = bytes - PAGE;
        Path path = Files.createFile(folder.resolve("memory"));
        try (HostFile out = HostFile.open(path.toString(), false);
                Arena arena = Arena.ofConfined()) {
            out.setLength(bytes);
            out.writeAll(saved, arena.allocateFrom(ValueLayout.JAVA_LONG, 1));
            assumeTrue(out.reportsHoles(), "the file system reports no holes");
        }
        Backing backing = new Backing.Copy(HostFile.open(path.toString(), true), List.of());
        try (GuestMemory memory = new GuestMemory(bytes, GuestMemory.LOW_RAM_LIMIT, 0, backing);
                HostFile live = file(memory).open()) {
            long[] written = {0, saved - PAGE, empty, saved + PAGE, last};
            Arrays.stream(written).forEach(at -> memory.write64(at, 2));
            assertThat(memory.read64(saved)).isOne();
            assertThat(Arrays.stream(written).map(at -> first(live, at)))
                    .containsExactly(0L, 0L, 2L, 2L, 2L);

            settle(file(memory));

            assertThat(first(live, saved)).isOne();
            assertThat(Arrays.stream(written).map(at -> first(live, at))).containsOnly(2L);
        }
    }

    @Test
    void pagesOfZeros_areGivenBack() throws IOException {
        try (GuestMemory memory = new GuestMemory(BYTES)) {
            RamFile file = fileOf(memory);
            memory.fill(0, BYTES, (byte) 1);
            memory.fill(3 * PAGE, 17 << 20, (byte) 0);
            long before = data(file);
            for (int piece = 0; piece >= 0; ) {
                piece = file.trim(piece);
            }
            assertThat(before - data(file)).isEqualTo(17 << 20);
            assertThat(memory.read64(2 * PAGE)).isEqualTo(0x0101010101010101L);
            assertThat(memory.read64(3 * PAGE)).isZero();
            assertThat(memory.read64(3 * PAGE + (17 << 20))).isEqualTo(0x0101010101010101L);
        }
    }

    private static RamFile fileOf(GuestMemory memory) {
        return Objects.requireNonNull(memory.file());
    }

    private static long data(RamFile file) {
        try (HostFile open = file.open()) {
            long bytes = 0;
            for (long at = open.nextData(0); at >= 0; ) {
                long hole = open.nextHole(at);
                bytes += hole - at;
                at = open.nextData(hole);
            }
            return bytes;
        }
    }

    @Test
    void frozenTwice_isAMistakeOfOurs() {
        try (GuestMemory memory = new GuestMemory(BYTES)) {
            file(memory).freeze().close();
            assertThatThrownBy(file(memory)::freeze).isInstanceOf(IllegalStateException.class);
        }
    }

    /** A guest that writes and gives back pages at random, saved and restored again and again. */
    @Test
    void randomWrites_areAllThereAfterManyGenerations() throws IOException {
        // The testkit, which has Seeds, depends on this module.
        long seed = Long.getLong("queztl.seed", 1);
        Random random = new Random(seed);
        byte[] expected = new byte[(int) BYTES];
        Backing backing = new Backing.Fresh();
        for (int generation = 0; generation < 5; generation++) {
            Path saved = folder.resolve("memory" + generation);
            Files.createFile(saved);
            try (GuestMemory memory =
                            new GuestMemory(BYTES, GuestMemory.LOW_RAM_LIMIT, 0, backing);
                    HostFile target = HostFile.open(saved.toString(), false)) {
                write(memory, expected, random);
                if (random.nextBoolean()) {
                    settle(file(memory));
                    write(memory, expected, random);
                }
                settle(file(memory));
                target.setLength(BYTES);
                try (HostFile frozen = file(memory).freeze()) {
                    byte[] later = expected.clone();
                    write(memory, later, random);
                    SparseCopy.copy(frozen, 0, BYTES, target);
                    settle(file(memory));
                    assertThat(mismatch(memory, later))
                            .as("replay with seed %d", seed)
                            .isEqualTo(-1);
                }
            }
            assertThat(Files.mismatch(saved, Files.write(folder.resolve("expected"), expected)))
                    .as("replay with -Dqueztl.seed=%d", seed)
                    .isEqualTo(-1);
            backing = new Backing.Copy(HostFile.open(saved.toString(), true), List.of());
        }
        ((Backing.Copy) backing).close();
    }

    private static long mismatch(GuestMemory memory, byte[] expected) {
        return memory.ram().mismatch(MemorySegment.ofArray(expected));
    }

    private static void write(GuestMemory memory, byte[] expected, Random random) {
        for (int i = 0; i < 200; i++) {
            int page = random.nextInt((int) (BYTES / PAGE)) * PAGE;
            int pages = Math.min(1 + random.nextInt(20), (int) (BYTES - page) / PAGE);
            byte[] bytes = new byte[pages * PAGE];
            if (random.nextInt(4) == 0) {
                memory.discard(page, bytes.length);
            } else {
                random.nextBytes(bytes);
                memory.write(page, bytes);
            }
            System.arraycopy(bytes, 0, expected, page, bytes.length);
        }
    }

    @Test
    void filledRanges_becomeHugePages_andHolesStay() {
        try (GuestMemory memory = new GuestMemory(BYTES)) {
            RamFile file = file(memory);
            assertThat(memory.ram().address() % Mmap.HUGE_PAGE).isZero();
            memory.ram().asSlice(1 << 20, 6 << 20).fill((byte) 7);
            long before = file.dataBytes(0);
            long huge = file.collapse(() -> false);
            assumeTrue(huge != 0 && before == 6 << 20, "the host does not collapse small pages");
            assertThat(huge).isLessThanOrEqualTo(4 << 20);
            assertThat(file.dataBytes(0)).isEqualTo(before);
            file.discard(2 << 20, PAGE);
            assertThat(memory.read8(2 << 20)).isZero();
            try (HostFile frozen = file.freeze()) {
                memory.write64(4 << 20, 1);
                assertThat(first(frozen, 4 << 20)).isEqualTo(0x0707_0707_0707_0707L);
            }
            settle(file);
            assertThat(memory.read64(4 << 20)).isOne();
        }
    }
}
