package io.queztl.store.vm;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.process.HostIo;
import io.queztl.linux.HostFile;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class OutputLogTest {
    @TempDir Path folder = Path.of("");
    private StoredVm vm = new StoredVm("", null, folder);

    @BeforeEach
    void begin() throws IOException {
        vm = new StoredVm("", null, folder);
        OutputLog.begin(vm);
    }

    private OutputLog open() throws IOException {
        return Objects.requireNonNull(OutputLog.of(vm));
    }

    private List<String> read() throws IOException {
        List<String> all = new ArrayList<>();
        try (OutputReader reader = new OutputReader(OutputLog.file(vm))) {
            for (OutputLog.Frame f = reader.next(); f != null; f = reader.next()) {
                all.add(f.kind() + " " + new String(f.data(), StandardCharsets.UTF_8));
            }
        }
        return all;
    }

    private static void write(OutputLog log, String out, String errors) throws IOException {
        HostIo io = log.streams(HostIo.NONE);
        io.out().write(out.getBytes(StandardCharsets.UTF_8));
        io.errors().write(errors.getBytes(StandardCharsets.UTF_8));
    }

    @Test
    void runs_followEachOther() throws IOException {
        try (OutputLog log = open()) {
            write(log, "a", "b");
        }
        try (RandomAccessFile file = new RandomAccessFile(OutputLog.file(vm).toFile(), "rw")) {
            // Of a process that was killed within a frame.
            file.seek(file.length());
            file.write(new byte[] {0, 0, 0, 1, 0, 0, 0, 9, 1});
        }
        try (OutputLog log = open()) {
            write(log, "c", "");
        }
        assertThat(read()).containsExactly("OUTPUT a", "ERRORS b", "OUTPUT c");
    }

    @Test
    void beginning_canBecomeAHole() throws IOException {
        String long1 = "1".repeat(OutputLog.MAX);
        try (OutputLog log = open()) {
            for (int i = 0; i < 40; i++) {
                write(log, long1, "");
            }
            write(log, "last", "");
        }
        assertThat(read()).hasSize(41).endsWith("OUTPUT last");
        try (HostFile file = HostFile.open(OutputLog.file(vm).toString(), false)) {
            new CappedLog(file, 100).shorten();
        }
        assertThat(read()).hasSizeBetween(2, 16).endsWith("OUTPUT last");
    }
}
