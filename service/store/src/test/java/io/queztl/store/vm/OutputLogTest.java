package io.queztl.store.vm;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.LogMark.Source;
import io.queztl.linux.HostFile;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class OutputLogTest {
    // Commit bdf240bc wrote these for output, a console line and an error; do not regenerate them.
    private static final String OLD_OUTPUT =
            "000000010000000418f54fe5fbe99ed86f6c640a"
                    + "000000020000000618f54fe5fcb8ffba6572726f720a";
    private static final String OLD_LOG = "6f6c640a636f6e736f6c650a6572726f720a";
    private static final String OLD_MARKS =
            "01000000000000000000000018f54fe5fc35df46875fbdd5"
                    + "01010000000000000000000418f54fe5fcb536739b779ddf";

    @TempDir Path folder = Path.of("");
    private StoredVm vm = new StoredVm("", null, folder);
    private Instant now = Instant.ofEpochSecond(1_900_000_000);

    private interface Run {
        void print(LogWriter log) throws IOException;
    }

    @BeforeEach
    void begin() throws IOException {
        vm = new StoredVm("", null, folder);
        OutputLog.begin(vm);
    }

    private void run(Run run) throws IOException {
        LogMarks.endRun(vm.log());
        try (OutputStream file = new FileOutputStream(vm.log().toFile(), true)) {
            file.write("a warning of the JVM\n".getBytes(UTF_8));
            LogWriter writer = new LogWriter(file, () -> now);
            writer.mark(vm.log());
            run.print(writer);
        }
    }

    private void print(LogWriter log, Source source, String text) throws IOException {
        now = now.plusSeconds(1);
        log.stream(source).write(text.getBytes(UTF_8));
    }

    private static void append(Path file, String hex) throws IOException {
        Files.write(
                file,
                HexFormat.of().parseHex(hex),
                StandardOpenOption.CREATE,
                StandardOpenOption.APPEND);
    }

    private void runOldVersion() throws IOException {
        append(OutputLog.file(vm), OLD_OUTPUT);
        append(vm.log(), OLD_LOG);
        append(LogMarks.file(vm.log()), OLD_MARKS);
    }

    private static List<String> read(OutputReader reader) throws IOException {
        List<String> all = new ArrayList<>();
        for (OutputLog.Frame f = reader.next(); f != null; f = reader.next()) {
            all.add(f.kind() + " " + new String(f.data(), UTF_8));
        }
        return all;
    }

    private List<String> readFrom(long position) throws IOException {
        try (OutputReader reader = new OutputReader(vm)) {
            reader.position(Math.max(position, reader.position()));
            return read(reader);
        }
    }

    @Test
    void runs_followEachOther_withOnlyTheCommandsOutput() throws IOException {
        run(log -> {
            print(log, Source.OUTPUT, "a");
            log.write(Source.ERRORS, "console\n".getBytes(UTF_8), 0, 8);
            print(log, Source.ERRORS, "b");
            print(log, Source.MESSAGE, "queztl: paused.\n");
            print(log, Source.OUTPUT, "c");
        });
        run(log -> print(log, Source.OUTPUT, "d"));

        assertThat(readFrom(0)).containsExactly("OUTPUT a", "ERRORS b", "OUTPUT c", "OUTPUT d");
        assertThat(OutputLog.file(vm)).isEmptyFile();
    }

    @Test
    void containerOfAnEarlierVersion_showsAllOfItsRunsOnce() throws IOException {
        runOldVersion();
        append(OutputLog.file(vm), "000000010000000901"); // killed within a frame
        assertThat(readFrom(0)).containsExactly("OUTPUT old\n", "ERRORS error\n");

        run(log -> print(log, Source.OUTPUT, "new\n"));

        assertThat(readFrom(0)).containsExactly("OUTPUT old\n", "ERRORS error\n", "OUTPUT new\n");
        try (OutputReader reader = new OutputReader(vm)) {
            assertThat(Objects.requireNonNull(reader.next()).time())
                    .isEqualTo(Instant.EPOCH.plusNanos(0x18f54fe5fbe99ed8L));
            assertThat(readFrom(reader.position()))
                    .containsExactly("ERRORS error\n", "OUTPUT new\n");
            assertThat(reader.next()).isNotNull();
            assertThat(Objects.requireNonNull(reader.next()).time()).isEqualTo(now);
            assertThat(readFrom(reader.position())).isEmpty();
        }
    }

    @Test
    void readerOpenedBeforeTheStart_outlivesTheFiles() throws IOException {
        try (OutputReader reader = new OutputReader(vm)) {
            assertThat(reader.next()).isNull();
            run(log -> print(log, Source.OUTPUT, "a"));
            Files.delete(vm.log());
            Files.delete(LogMarks.file(vm.log()));

            assertThat(read(reader)).containsExactly("OUTPUT a");
        }
    }

    @Test
    void moreMarksThanAreReadAtOnce_loseNothing() throws IOException {
        List<String> expected = new ArrayList<>();
        run(log -> {
            for (int i = 0; i < 5000; i++) {
                Source source = i % 3 == 0 ? Source.ERRORS : Source.OUTPUT;
                print(log, source, i + "\n");
                expected.add(source + " " + i + "\n");
            }
        });
        assertThat(readFrom(0)).isEqualTo(expected);
    }

    private static void cap(Path log) {
        try (HostFile file = HostFile.open(log.toString(), false)) {
            assertThat(new CappedLog(file, 100).shorten()).isTrue();
        }
    }

    @Test
    void beginningOfTheLog_canBecomeAHole_whileItIsRead() throws IOException {
        run(log -> {
            print(log, Source.OUTPUT, "1".repeat(40 * OutputFile.MAX));
            print(log, Source.ERRORS, "last");
        });
        try (OutputReader reader = new OutputReader(vm)) {
            assertThat(reader.next()).isNotNull();
            cap(vm.log());

            assertThat(read(reader))
                    .hasSizeBetween(2, 16)
                    .endsWith("ERRORS last")
                    .noneMatch(text -> text.contains("\0"));
        }
    }

    @Test
    void framesOfAnEarlierVersion_areFoundAfterPaddingAndHoles() throws IOException {
        byte[] frames = HexFormat.of().parseHex(OLD_OUTPUT);
        byte[] block = Arrays.copyOf(frames, 1 << 20);
        ByteBuffer all = ByteBuffer.allocate(3 * block.length).put(block).put(block).put(block);
        Files.write(OutputLog.file(vm), all.array());
        assertThat(readFrom(0)).hasSize(6);

        cap(OutputLog.file(vm));

        assertThat(readFrom(0)).containsExactly("OUTPUT old\n", "ERRORS error\n");
    }
}
