package io.queztl.store.vm;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.linux.HostFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CappedLogTest {
    private static final int LINE = 1000;

    @TempDir private Path folder;

    @Test
    void theEndOfALongOneStaysWhereItWas() throws Exception {
        Path log = folder.resolve("log");
        String line = "x".repeat(LINE - 1) + "\n";
        Files.writeString(log, line.repeat(4 << 10));
        long length = Files.size(log);
        try (HostFile file = HostFile.open(log.toString(), false)) {
            CappedLog longLog = new CappedLog(file, 1 << 20);
            assertThat(longLog.shorten()).isTrue();
            Files.writeString(log, "last\n", StandardOpenOption.APPEND);
            assertThat(longLog.shorten()).isTrue();
        }
        assertThat(Files.size(log)).isEqualTo(length + 5);
        long start = CappedLog.start(log);
        assertThat(start).isPositive().isLessThan(length - (1 << 20)).matches(at -> at % LINE == 0);
        String kept = new String(Files.readAllBytes(log), (int) start, (int) (length + 5 - start));
        assertThat(kept).isEqualTo(line.repeat((int) ((length - start) / LINE)) + "last\n");
    }

    @Test
    void aShortOneStaysWhole() throws Exception {
        Path log = folder.resolve("log");
        Files.writeString(log, "one\ntwo\n");
        try (HostFile file = HostFile.open(log.toString(), false)) {
            assertThat(new CappedLog(file, 1 << 20).shorten()).isTrue();
        }
        assertThat(CappedLog.start(log)).isZero();
        assertThat(Files.readString(log)).isEqualTo("one\ntwo\n");
    }
}
