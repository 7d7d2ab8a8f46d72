package io.queztl.docker.build;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;

class RecentLinesTest {
    @Test
    void longOutput_losesItsFirstLines_andNoPartOfAnother() throws IOException {
        RecentLines recent = new RecentLines();
        TextProgress progress = new TextProgress(recent);
        for (int i = 1; i <= 30_000; i++) {
            progress.detail("line " + i);
        }
        assertThat(recent.toString(StandardCharsets.UTF_8))
                .startsWith("{\"stream\"")
                .contains("line 30000")
                .hasSizeBetween(256 << 10, 512 << 10);
    }
}
