package io.queztl.store.vm;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.LogMark;
import io.queztl.api.LogMark.Source;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LogMarksTest {
    /** Written by version 1; do not regenerate it. */
    private static final String FIXTURE =
            "01000000000000000000000017979cfe362a00007b89607f"
                    + "01010000000000000000000417979cfe362a0005298cfab7"
                    + "01020000000000000000000817979cfe71c4ca00fca5910d";

    @TempDir private Path folder = Path.of("");
    private Instant now = Instant.ofEpochSecond(1_700_000_000);

    private Path log() {
        return folder.resolve("log");
    }

    private LogWriter writer(OutputStream target) {
        LogWriter writer = new LogWriter(target, () -> now);
        writer.mark(log());
        return writer;
    }

    private void write(Source source, String text) throws IOException {
        try (OutputStream file = new FileOutputStream(log().toFile(), true)) {
            writer(file).stream(source).write(text.getBytes(UTF_8));
        }
    }

    private List<LogMark> marks(long start, long end) throws IOException {
        try (LogMarks marks = Objects.requireNonNull(LogMarks.open(log()))) {
            return marks.within(start, end, 100);
        }
    }

    @Test
    void fileOfVersion1_isRead() throws IOException {
        Files.write(LogMarks.file(log()), HexFormat.of().parseHex(FIXTURE));

        assertThat(marks(0, 20))
                .containsExactly(
                        new LogMark(0, Source.OUTPUT, now, false),
                        new LogMark(4, Source.ERRORS, now.plusNanos(5), false),
                        new LogMark(8, Source.MESSAGE, now.plusSeconds(1), false));
        assertThat(marks(5, 8)).extracting(LogMark::offset).containsExactly(4L);
    }

    @Test
    void damagedRecordsAndHoles_areSkipped_andATornRecordIsReplaced() throws IOException {
        byte[] bytes = HexFormat.of().parseHex(FIXTURE + "0102");
        Arrays.fill(bytes, 0, 24, (byte) 0);
        bytes[40] ^= 1;
        Files.write(LogMarks.file(log()), bytes);
        Files.writeString(log(), "0123456789");

        write(Source.OUTPUT, "x");

        assertThat(marks(0, 20)).extracting(LogMark::offset).containsExactly(8L, 10L);
    }

    @Test
    void marksBeyondTheEndOfTheLog_areReplaced() throws IOException {
        Files.write(LogMarks.file(log()), HexFormat.of().parseHex(FIXTURE));
        Files.writeString(log(), "out\n");

        write(Source.OUTPUT, "a long line\n");

        assertThat(marks(0, 20))
                .extracting(LogMark::source)
                .containsExactly(Source.OUTPUT, Source.OUTPUT);
    }

    @Test
    void unwritableMarks_loseNoOutput() throws IOException {
        Files.createDirectory(LogMarks.file(log()));

        write(Source.OUTPUT, "kept\n");

        assertThat(log()).hasContent("kept\n");
    }

    @Test
    void anyWrites_giveEachByteItsSource_andEachLineItsTime() throws IOException {
        Random random = new Random(39);
        List<LogMark> written = new ArrayList<>();
        try (OutputStream file = new FileOutputStream(log().toFile(), true)) {
            LogWriter writer = writer(file);
            for (int i = 0; i < 500; i++) {
                now = now.plusNanos(random.nextInt(2_000_000));
                Source source = Source.of(random.nextInt(9));
                byte[] bytes = new byte[random.nextInt(4)];
                for (int j = 0; j < bytes.length; j++) {
                    bytes[j] = (byte) (random.nextInt(4) == 0 ? '\n' : 'x');
                    written.add(new LogMark(written.size(), source, now, false));
                }
                writer.write(source, bytes, 0, bytes.length);
            }
        }

        byte[] log = Files.readAllBytes(log());
        assertThat(log).hasSameSizeAs(written);
        for (int i = 0; i < log.length; i++) {
            LogMark mark = marks(i, i + 1).getFirst();
            assertThat(mark.source()).isEqualTo(written.get(i).source());
            if (i == 0 || log[i - 1] == '\n') {
                assertThat(written.get(i).nanos() - mark.nanos()).isBetween(0L, 999_999L);
            }
        }
    }

    @Test
    void fullDisk_failsNoWrite_andTheLogContinuesWithWhatWasHeldBack() throws IOException {
        AtomicInteger room = new AtomicInteger(2);
        try (OutputStream file =
                new FileOutputStream(log().toFile(), true) {
                    @Override
                    public void write(byte[] bytes, int start, int length) throws IOException {
                        int fitting = Math.min(length, room.get());
                        room.addAndGet(-fitting);
                        super.write(bytes, start, fitting);
                        if (fitting < length) {
                            throw new IOException("No space left on device");
                        }
                    }
                }) {
            LogWriter writer = writer(file);
            writer.stream(Source.OUTPUT).write("one\n".getBytes(UTF_8));
            writer.stream(Source.ERRORS).write("two\n".getBytes(UTF_8));
            writer.stream(Source.OUTPUT).write(new byte[5 << 20]);
            assertThat(writer.retry()).isFalse();
            room.set(1000);
            writer.stream(Source.OUTPUT).write("three\n".getBytes(UTF_8));
        }

        assertThat(Files.readString(log()))
                .matches("one\ntwo\nqueztl: 5242880 bytes of output are lost.*\nthree\n");
        assertThat(marks(0, 1000))
                .extracting(LogMark::source)
                .containsExactly(Source.OUTPUT, Source.ERRORS, Source.MESSAGE, Source.OUTPUT);
    }
}
