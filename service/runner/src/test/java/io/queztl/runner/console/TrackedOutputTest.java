package io.queztl.runner.console;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;

class TrackedOutputTest {
    private static final String WARNING = "[    0.012345] RDSEED32 is broken.\r\n";

    private static boolean isUsedAfter(String text) throws IOException {
        TrackedOutput console = new TrackedOutput(OutputStream.nullOutputStream());
        console.write(text.getBytes(StandardCharsets.US_ASCII));
        return console.isUsed();
    }

    @Test
    void fewKernelWarnings_doNotCount() throws IOException {
        assertThat(isUsedAfter(WARNING.repeat(2))).isFalse();
        assertThat(isUsedAfter(WARNING + "insmod: failed")).isTrue();
        assertThat(isUsedAfter(WARNING.repeat(50))).isTrue();
    }
}
