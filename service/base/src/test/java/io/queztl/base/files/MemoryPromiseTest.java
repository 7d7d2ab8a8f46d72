package io.queztl.base.files;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.linux.HostFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MemoryPromiseTest {
    private static final long GIB = 1L << 30;

    @TempDir private Path folder = Path.of("");

    private MemoryPromise open() throws IOException {
        return new MemoryPromise(
                HostFile.open(Files.write(folder.resolve("claims"), new byte[0]).toString(), false),
                4 * GIB);
    }

    @Test
    void oneVmTooMany_isRefused_untilAnotherEnds() throws Exception {
        try (MemoryPromise a = open();
                MemoryPromise b = open();
                MemoryPromise late = open()) {
            a.claim(GIB / 2);
            try (MemoryPromise ending = open()) {
                ending.claim(GIB);
                b.claim(GIB);
                a.claim(GIB);
                assertThatThrownBy(() -> late.claim(GIB)).hasMessageContainingAll("3840M", "4096M");
                assertThatThrownBy(() -> a.claim(2 * GIB)).hasMessageContaining("leaves 1024M");
            }
            late.claim(GIB);
        }
        try (MemoryPromise alone = open()) {
            alone.claim(4 * GIB);
        }
    }
}
