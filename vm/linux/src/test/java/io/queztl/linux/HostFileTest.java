package io.queztl.linux;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(60)
class HostFileTest {
    private static final int ENOENT = 2;
    private static final int EBADF = 9;

    @TempDir private Path folder = Path.of("");

    private final Arena arena = Arena.ofShared();

    @AfterEach
    void free() {
        arena.close();
    }

    private Path file(String name, String content) throws IOException {
        return Files.writeString(folder.resolve(name), content);
    }

    private static String text(MemorySegment memory, long bytes) {
        return new String(memory.asSlice(0, bytes).toArray(ValueLayout.JAVA_BYTE), US_ASCII);
    }

    @Test
    void pieces_areFilledOneBehindTheOther() throws Exception {
        MemorySegment memory = arena.allocate(16).fill((byte) '.');
        try (HostFile file = HostFile.open(file("a", "0123456789").toString(), true)) {
            long[] offsets = {10, 0, 5};
            long[] lengths = {2, 3, 4};
            assertThat(file.read(1, memory, offsets, lengths, 3)).isEqualTo(9);
            assertThat(text(memory, 16)).isEqualTo("345..6789.12....");
            assertThat(file.read(1, memory, offsets, lengths, 1)).isEqualTo(2);
            assertThat(file.read(9, memory, offsets, lengths, 3)).isOne();
            assertThat(file.read(10, memory, offsets, lengths, 3)).isZero();
        }
    }

    @Test
    void readNow_givesWhatIsThereOrNothing() throws Exception {
        MemorySegment memory = arena.allocate(4);
        try (HostFile file = HostFile.open(file("a", "0123").toString(), true)) {
            long n = file.readNow(0, memory, new long[1], new long[] {4}, 1);
            assertThat(text(memory, n)).isEqualTo("0123".substring(0, (int) n));
        }
        HostFile closed = HostFile.open(file("b", "0123").toString(), true);
        closed.close();
        assertThatThrownBy(() -> closed.readNow(0, memory, new long[1], new long[] {4}, 1))
                .isInstanceOf(LinuxException.class);
    }

    @Test
    void morePiecesThanOneCallTakes_areLeftForTheNext() throws Exception {
        int pieces = HostFile.MAX_PIECES + 1;
        long[] offsets = new long[pieces];
        long[] lengths = new long[pieces];
        for (int i = 0; i < pieces; i++) {
            offsets[i] = pieces - 1 - i;
            lengths[i] = 1;
        }
        MemorySegment memory = arena.allocate(pieces);
        memory.set(ValueLayout.JAVA_BYTE, pieces - 1, (byte) 7);
        Path path = file("a", "");
        try (HostFile file = HostFile.open(path.toString(), false)) {
            assertThat(file.write(0, memory, offsets, lengths, pieces))
                    .isEqualTo(HostFile.MAX_PIECES);
            assertThat(file.length()).isEqualTo(HostFile.MAX_PIECES);
        }
        assertThat(Files.readAllBytes(path)).startsWith(7, 0).hasSize(HostFile.MAX_PIECES);
    }

    @Test
    void pieceOutsideItsMemory_isRefused() throws Exception {
        MemorySegment memory = arena.allocate(4);
        try (HostFile file = HostFile.open(file("a", "0123456789").toString(), true)) {
            assertThatThrownBy(() -> file.read(0, memory, new long[] {2}, new long[] {3}, 1))
                    .isInstanceOf(IndexOutOfBoundsException.class);
        }
        assertThat(text(memory, 4)).isEqualTo("\0\0\0\0");
    }

    @Test
    void memoryOnTheHeap_isWrittenAsFarAsTheCopyGoes() throws Exception {
        byte[] bytes = new byte[100_000];
        bytes[0] = 1;
        Path path = file("a", "x");
        try (HostFile file = HostFile.open(path.toString(), false)) {
            long n = file.writeCopy(1, MemorySegment.ofArray(bytes));
            assertThat(n).isBetween(1L, 100_000L);
            assertThat(Files.readAllBytes(path)).startsWith('x', 1, 0).hasSize((int) n + 1);
        }
    }

    @Test
    void holes_areMadeAndFound() throws Exception {
        int mebibyte = 1 << 20;
        Path path = file("a", "x".repeat(3 * mebibyte));
        try (HostFile file = HostFile.open(path.toString(), false)) {
            assumeThat(file.allocate(HostFile.PUNCH_HOLE, mebibyte, mebibyte))
                    .as("the file system has holes")
                    .isTrue();
            byte[] content = Files.readAllBytes(path);
            assertThat(content).hasSize(3 * mebibyte);
            assertThat(content[mebibyte - 1]).isEqualTo((byte) 'x');
            assertThat(content[mebibyte]).isZero();
            assertThat(content[2 * mebibyte - 1]).isZero();
            assertThat(content[2 * mebibyte]).isEqualTo((byte) 'x');
            assertThat(file.nextHole(0)).isEqualTo(mebibyte);
            assertThat(file.nextData(mebibyte)).isEqualTo(2 * mebibyte);
            file.setLength(4 * mebibyte);
            assertThat(file.length()).isEqualTo(4 * mebibyte);
            assertThat(file.nextData(3 * mebibyte)).isEqualTo(-1);
            file.sync();
        }
    }

    @Test
    void missingFile_isSaidSo() {
        assertThatThrownBy(() -> HostFile.open(folder.resolve("none").toString(), true))
                .isInstanceOfSatisfying(
                        LinuxException.class, e -> assertThat(e.errno()).isEqualTo(ENOENT))
                .hasMessageContaining("no such file");
    }

    @Test
    void interruptedThread_leavesTheFileOpen() throws Exception {
        MemorySegment memory = arena.allocate(4);
        try (HostFile file = HostFile.open(file("a", "0123").toString(), true)) {
            Thread.currentThread().interrupt();
            assertThat(file.read(0, memory, new long[1], new long[] {4}, 1)).isEqualTo(4);
            assertThat(Thread.interrupted()).isTrue();
            assertThat(file.read(0, memory, new long[1], new long[] {4}, 1)).isEqualTo(4);
        }
    }

    /** A descriptor that is closed may at once be another file's. */
    @Test
    void closeUnderReaders_neverLetsThemReadAnotherFile() throws Exception {
        String mine = file("mine", "mine").toString();
        String others = file("others", "else").toString();
        AtomicReference<@Nullable HostFile> shared =
                new AtomicReference<>(HostFile.open(mine, true));
        try (ExecutorService threads = Executors.newFixedThreadPool(2)) {
            List<Future<Integer>> readers = new ArrayList<>();
            for (int i = 0; i < 2; i++) {
                readers.add(threads.submit(() -> readUntilGone(shared)));
            }
            for (int round = 0; round < 2_000; round++) {
                close(shared.getAndSet(HostFile.open(mine, true)));
                HostFile.open(others, true).close();
            }
            close(shared.getAndSet(null));
            for (Future<Integer> reader : readers) {
                assertThat(reader.get()).isPositive();
            }
        }
    }

    private static void close(@Nullable HostFile file) {
        if (file != null) {
            file.close();
        }
    }

    private int readUntilGone(AtomicReference<@Nullable HostFile> shared) {
        MemorySegment memory = arena.allocate(4);
        int reads = 0;
        @Nullable HostFile file;
        while ((file = shared.get()) != null) {
            try {
                assertThat(file.read(0, memory, new long[1], new long[] {4}, 1)).isEqualTo(4);
                assertThat(text(memory, 4)).isEqualTo("mine");
                reads++;
            } catch (LinuxException e) {
                assertThat(e.errno()).isEqualTo(EBADF);
            }
        }
        return reads;
    }
}
