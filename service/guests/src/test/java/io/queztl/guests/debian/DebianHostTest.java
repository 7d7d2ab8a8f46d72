package io.queztl.guests.debian;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DebianHostTest {
    @Test
    void otherArchitecture_needsAnEmulator(@TempDir Path formats) throws IOException {
        assertThat(DebianHost.problem("amd64", formats)).isNull();
        assertThat(DebianHost.problem("aarch64", formats)).contains("aarch64", "qemu-user-static");
        assertThat(DebianHost.problem("aarch64", formats.resolve("none"))).isNotNull();
        Files.createFile(formats.resolve("qemu-x86_64"));
        assertThat(DebianHost.problem("aarch64", formats)).isNull();
    }
}
