package io.queztl.linux;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MmapTest {
    private static final int PAGE = 4096;
    private static final int ENOMEM = 12;

    @TempDir private Path folder = Path.of("");

    private static byte at(MemorySegment memory, long offset) {
        return memory.get(ValueLayout.JAVA_BYTE, offset);
    }

    private static void put(MemorySegment memory, long offset, int value) {
        memory.set(ValueLayout.JAVA_BYTE, offset, (byte) value);
    }

    /** What may be done with the memory at an address, as {@code r--p} or so; empty if nothing. */
    private static String rights(long address) throws IOException {
        for (String line : Files.readAllLines(Path.of("/proc/self/maps"))) {
            String[] words = line.split("[- ]", 5);
            if (Long.parseUnsignedLong(words[0], 16) <= address
                    && address < Long.parseUnsignedLong(words[1], 16)) {
                return line.split(" ", 3)[1];
            }
        }
        return "";
    }

    @Test
    void anonymousMemory_isZeroAndCanBeWritten() {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment memory = Mmap.anonymous(PAGE, Mmap.PROT_READ | Mmap.PROT_WRITE, arena);
            assertThat(memory.byteSize()).isEqualTo(PAGE);
            assertThat(at(memory, PAGE - 1)).isZero();
            put(memory, PAGE - 1, 1);
            assertThat(at(memory, PAGE - 1)).isOne();
        }
    }

    @Test
    void mapping_goesWithItsArena() throws IOException {
        long address;
        try (Arena arena = Arena.ofConfined()) {
            // Rights that nothing else in this process has.
            address = Mmap.anonymous(PAGE, Mmap.PROT_WRITE, arena).address();
            assertThat(rights(address)).isEqualTo("-w-p");
        }
        assertThat(rights(address)).isNotEqualTo("-w-p");
    }

    @Test
    void moreThanThereAreAddresses_isRefused() {
        try (Arena arena = Arena.ofConfined()) {
            assertThatThrownBy(() -> Mmap.anonymous(1L << 60, Mmap.PROT_READ, arena))
                    .isInstanceOfSatisfying(
                            LinuxException.class, e -> assertThat(e.errno()).isEqualTo(ENOMEM))
                    .hasMessageContaining("mmap");
        }
    }

    @Test
    void sharedMemory_isItsFileAndNothingBehindItCanBeReached() throws IOException {
        try (Memfd file = Memfd.create("queztl-test", 2 * PAGE);
                HostFile same = file.open();
                Arena arena = Arena.ofConfined()) {
            MemorySegment one = Mmap.shared(file, 2 * PAGE, 4 * PAGE, arena);
            MemorySegment two = Mmap.shared(file, 2 * PAGE, 2 * PAGE, arena);
            put(one, PAGE, 5);
            assertThat(at(two, PAGE)).isEqualTo((byte) 5);
            assertThat(Files.readAllBytes(Path.of(same.procPath()))[PAGE]).isEqualTo((byte) 5);
            assertThat(rights(one.address())).isEqualTo("rw-s");
            assertThat(rights(one.address() + 2 * PAGE)).isEqualTo("---p");
            assertThat(rights(one.address() + 4 * PAGE - 1)).isEqualTo("---p");
        }
    }

    @Test
    void mappingWithoutItsTables_showsTheSame() throws IOException {
        try (Memfd file = Memfd.create("queztl-test", 4 << 20);
                Arena arena = Arena.ofConfined()) {
            MemorySegment memory = Mmap.shared(file, 4 << 20, 4 << 20, arena);
            memory.fill((byte) 5);
            try (Mmap.Unloaded tables = Mmap.unload(memory)) {
                assertThat(tables.address()).isNotEqualTo(memory.address());
                assertThat(rights(memory.address())).isEqualTo("rw-s");
                assertThat(at(memory, PAGE)).isEqualTo((byte) 5);
                put(memory, PAGE, 6);
                Mmap.show(memory, file, 0, true);
                put(memory, PAGE, 7);
            }
            assertThat(rights(memory.address())).isEqualTo("rw-p");
            assertThat(at(memory, PAGE)).isEqualTo((byte) 7);
            Mmap.show(memory, file, 0, false);
            assertThat(at(memory, PAGE)).isEqualTo((byte) 6);
            assertThat(at(memory, (4 << 20) - 1)).isEqualTo((byte) 5);
        }
    }

    @Test
    void mapping_outlivesItsDescriptor() {
        try (Arena arena = Arena.ofConfined()) {
            Memfd file = Memfd.create("queztl-test", PAGE);
            MemorySegment memory = Mmap.shared(file, PAGE, PAGE, arena);
            file.close();
            file.close();
            put(memory, 0, 3);
            assertThat(at(memory, 0)).isEqualTo((byte) 3);
        }
    }

    @Test
    void discardedPages_areZeroAndCanBeWritten() {
        try (Memfd file = Memfd.create("queztl-test", 3 * PAGE);
                Arena arena = Arena.ofConfined()) {
            MemorySegment memory = Mmap.shared(file, 3 * PAGE, 3 * PAGE, arena);
            memory.fill((byte) 7);
            assertThat(Mmap.discard(memory.asSlice(PAGE, PAGE))).isTrue();
            assertThat(at(memory, PAGE - 1)).isEqualTo((byte) 7);
            assertThat(at(memory, PAGE)).isZero();
            assertThat(at(memory, 2 * PAGE - 1)).isZero();
            assertThat(at(memory, 2 * PAGE)).isEqualTo((byte) 7);
            put(memory, PAGE, 8);
            assertThat(at(memory, PAGE)).isEqualTo((byte) 8);
        }
    }

    @Test
    void copy_startsAsItsFileAndLeavesItAlone() throws IOException {
        byte[] content = new byte[3 * PAGE];
        content[PAGE] = 1;
        content[2 * PAGE] = 2;
        Path path = Files.write(folder.resolve("a"), content);
        try (HostFile file = HostFile.open(path.toString(), true);
                Arena arena = Arena.ofConfined()) {
            MemorySegment memory = Mmap.copy(file, PAGE, 2 * PAGE, 4 * PAGE, arena);
            assertThat(at(memory, 0)).isOne();
            assertThat(at(memory, PAGE)).isEqualTo((byte) 2);
            put(memory, 0, 9);
            Mmap.discardCopy(memory.asSlice(PAGE, PAGE));
            assertThat(at(memory, 0)).isEqualTo((byte) 9);
            assertThat(at(memory, PAGE)).isZero();
            put(memory, PAGE, 9);
            assertThat(rights(memory.address() + 2 * PAGE)).isEqualTo("---p");
        }
        assertThat(Files.readAllBytes(path)).isEqualTo(content);
    }

    @Test
    void populate_changesNothingThatIsThere() {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment memory =
                    Mmap.anonymous(8 * PAGE, Mmap.PROT_READ | Mmap.PROT_WRITE, arena);
            put(memory, 5 * PAGE, 4);
            Mmap.populate(memory.asSlice(100, 6 * PAGE), true);
            Mmap.populate(memory, false);
            assertThat(at(memory, 5 * PAGE)).isEqualTo((byte) 4);
            assertThat(at(memory, 0)).isZero();
        }
    }
}
