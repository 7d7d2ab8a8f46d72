package io.queztl.vmm.snapshot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.limits.SecondCase;
import io.queztl.machine.state.Bytes;
import io.queztl.testkit.random.Seeds;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.SequencedMap;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class StateFileTest {
    enum Mode {
        ONCE,
        PERIODIC
    }

    record Timer(long deadline, @Nullable Long period, boolean armed) {}

    record Everything(
            int number,
            @Nullable String text,
            Bytes bytes,
            List<Long> numbers,
            List<Timer> timers,
            SortedMap<Integer, Long> registers,
            Mode mode,
            @Nullable Timer none) {}

    /** As a later version of {@link Timer} might be. */
    record LaterTimer(long deadline, boolean armed, int mode, @Nullable String owner) {}

    record Number(long number) {}

    record Even(int number) {
        Even {
            if (number % 2 != 0) {
                throw new IllegalArgumentException("it is odd");
            }
        }
    }

    @TempDir Path folder = Path.of("");

    private static Everything everything() {
        return new Everything(
                Integer.MIN_VALUE,
                "queue ä 0",
                Bytes.of((byte) 0, (byte) -1),
                List.of(0L, -1L, Long.MAX_VALUE, Long.MIN_VALUE),
                List.of(new Timer(5, null, true), new Timer(-5, 7L, false)),
                new TreeMap<>(Map.of(3, 4L, -1, Long.MIN_VALUE)),
                Mode.PERIODIC,
                null);
    }

    private Path write(Record state) throws IOException {
        return write(state, 0);
    }

    private Path write(Record state, int changes) throws IOException {
        Path file = folder.resolve("state");
        Files.deleteIfExists(file);
        SequencedMap<String, Record> parts = new LinkedHashMap<>();
        parts.put("part", state);
        parts.put("z", new Timer(1, 2L, true));
        parts.put("a", new Timer(3, 4L, false));
        StateFile.write(file, new MachineState(77, parts), 0x1234_5678, changes, true);
        return file;
    }

    private static MachineState read(Path file, Class<? extends Record> type) throws IOException {
        return StateFile.read(file, Map.of("part", type, "z", Timer.class, "a", Timer.class));
    }

    @Test
    void states_comeBackEqualAndInOrder() throws IOException {
        MachineState read = read(write(everything()), Everything.class);

        assertThat(read.nanos()).isEqualTo(77);
        assertThat(read.parts().sequencedKeySet()).containsExactly("part", "z", "a");
        assertThat(read.parts()).containsEntry("part", everything());
        assertThat(StateFile.check(write(everything()))).isEqualTo(0x1234_5678);
        assertThat(StateFile.changes(folder.resolve("state"))).isZero();
        Path changed = write(everything(), 3);
        assertThat(StateFile.changes(changed)).isEqualTo(3);
        assertThat(read(changed, Everything.class)).isEqualTo(read);
    }

    @Test
    void componentsOfAnotherVersion_areLeftOutOrNothing() throws IOException {
        MachineState read = read(write(new Timer(5, 6L, true)), LaterTimer.class);

        assertThat(read.parts()).containsEntry("part", new LaterTimer(5, true, 0, null));
    }

    @Test
    void valuesThatDoNotFit_areRefusedWithTheirPlace() throws IOException {
        assertThatThrownBy(() -> read(write(new Number(7)), Even.class))
                .isInstanceOf(IOException.class)
                .hasMessageContaining("it is odd");
        assertThatThrownBy(() -> read(write(new Number(1L << 40)), Even.class))
                .isInstanceOf(IOException.class)
                .hasMessageContaining("number: 1099511627776 is too large");
    }

    @Test
    void everyDamagedByte_isFound() throws IOException {
        Path file = write(everything(), 1);
        byte[] good = Files.readAllBytes(file);
        for (int i = 0; i < good.length; i++) {
            byte[] bad = good.clone();
            bad[i] ^= 0x10;
            Files.write(file, bad);
            assertThatThrownBy(() -> read(file, Everything.class))
                    .as("byte %d", i)
                    .isInstanceOf(IOException.class);
            Files.write(file, Arrays.copyOf(good, i));
            assertThatThrownBy(() -> read(file, Everything.class))
                    .as("cut at %d", i)
                    .isInstanceOf(IOException.class);
        }
    }

    /** Whoever makes such a file on purpose also makes its checksum right. */
    @Test
    @SecondCase
    void forgedFiles_areReadOrRefusedAndDoNothingElse() throws IOException {
        long seed = Seeds.seed("StateFileTest");
        Random random = new Random(seed);
        Path file = write(everything());
        byte[] good = Files.readAllBytes(file);
        int refused = 0;
        for (int i = 0; i < 20_000; i++) {
            byte[] bad = good.clone();
            for (int n = random.nextInt(4); n >= 0; n--) {
                bad[12 + random.nextInt(bad.length - 16)] = (byte) random.nextInt();
            }
            CRC32C crc = new CRC32C();
            crc.update(bad, 0, bad.length - 4);
            ByteBuffer.wrap(bad).putInt(bad.length - 4, (int) crc.getValue());
            Files.write(file, bad);
            try {
                assertThat(read(file, Everything.class)).isNotNull();
            } catch (IOException e) {
                refused++;
            } catch (RuntimeException | Error e) {
                throw new AssertionError("replay with -Dqueztl.seed=" + seed, e);
            }
        }
        assertThat(refused).isBetween(1, 19_999);
    }
}
