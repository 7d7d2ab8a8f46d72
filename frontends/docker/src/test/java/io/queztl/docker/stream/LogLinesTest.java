package io.queztl.docker.stream;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.store.vm.OutputLog;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class LogLinesTest {
    private final ByteArrayOutputStream output = new ByteArrayOutputStream();
    private final ByteArrayOutputStream errors = new ByteArrayOutputStream();

    private static void take(LogLines lines, OutputLog.Kind kind, String text) throws Exception {
        Instant time = Instant.parse("2026-01-02T03:04:05.000000006Z");
        lines.take(new OutputLog.Frame(kind, time, text.getBytes(StandardCharsets.UTF_8)));
    }

    @Test
    void lines_haveTheirTimeOnce() throws Exception {
        LogLines lines = new LogLines(true, 0, false, output, errors);
        take(lines, OutputLog.Kind.OUTPUT, "a");
        take(lines, OutputLog.Kind.ERRORS, "x\n");
        take(lines, OutputLog.Kind.OUTPUT, "b\nc\n");
        String time = "2026-01-02T03:04:05.000000006Z ";
        assertThat(output).hasToString(time + "ab\n" + time + "c\n");
        assertThat(errors).hasToString(time + "x\n");
    }

    @Test
    void skippedLines_areLeftOutAsAWhole() throws Exception {
        LogLines lines = new LogLines(false, 2, false, output, errors);
        take(lines, OutputLog.Kind.OUTPUT, "a");
        take(lines, OutputLog.Kind.OUTPUT, "a\nb\nc");
        take(lines, OutputLog.Kind.OUTPUT, "c\n");
        assertThat(output).hasToString("cc\n");
    }

    @Test
    void eachLine_isOneWrite_howeverItWasPrinted() throws IOException {
        List<String> writes = new ArrayList<>();
        OutputStream target =
                new ByteArrayOutputStream() {
                    @Override
                    public synchronized void write(byte[] bytes, int start, int length) {
                        if (length > 0) {
                            writes.add(new String(bytes, start, length, StandardCharsets.US_ASCII));
                        }
                    }
                };
        LogLines lines = new LogLines(false, 0, true, target, target);
        for (String piece : List.of("a\nb\nc", "d\ne")) {
            lines.take(
                    new OutputLog.Frame(
                            OutputLog.Kind.OUTPUT,
                            Instant.EPOCH,
                            piece.getBytes(StandardCharsets.US_ASCII)));
        }
        lines.finish();
        assertThat(writes).containsExactly("a\n", "b\n", "cd\n", "e");
    }
}
