package io.queztl.cli.run;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.Home;
import io.queztl.cli.Cli;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DiskBootOptionsTest {
    @TempDir private Path folder = Path.of("");

    /** Runs a command that must be refused in one sentence. */
    private static String refused(int status, String... line) {
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        int found =
                Cli.run(
                        new Home(System.getenv()),
                        new ByteArrayInputStream(new byte[0]),
                        OutputStream.nullOutputStream(),
                        err,
                        line);
        String said = err.toString(StandardCharsets.UTF_8);
        assertThat(found).as(said).isEqualTo(status);
        assertThat(said).hasLineCount(1);
        return said;
    }

    @Test
    void optionsThatDoNotGoTogether_areRefused() throws Exception {
        assertThat(refused(2, "run", "--boot", "disk")).contains("--disk");
        assertThat(refused(2, "run", "--boot", "cdrom")).contains("'cdrom'");
        assertThat(refused(2, "run", "--boot", "disk", "--kernel", "x")).contains("--kernel");
        assertThat(refused(2, "run", "--boot", "disk", "--firmware", "ovmf"))
                .contains("--firmware");
        assertThat(refused(2, "run", "--boot", "disk", "alpine")).contains("leave IMAGE");
        assertThat(refused(2, "run", "--user", "me")).contains("--boot disk");
        assertThat(refused(2, "run", "--hostname", "me")).contains("--boot disk");
        assertThat(refused(2, "run", "--boot", "disk", "--user", "A b")).contains("'A b'");
        assertThat(refused(2, "run", "--boot", "disk", "--user-data", "x", "--run", "x"))
                .contains("leave --user and --run out");
        String none = folder + "/none,format=raw";
        assertThat(refused(4, "run", "--boot", "disk", "--disk", none)).contains("does not exist");
        Path empty = Files.write(folder.resolve("empty"), new byte[1 << 20]);
        assertThat(refused(3, "run", "--boot", "disk", "--disk", empty + ",format=raw"))
                .contains(
                        "no kernel found",
                        "the whole disk has an unknown file system",
                        "--firmware");
        assertThat(refused(2, "run", "--boot", "disk", "--disk", empty.toString()))
                .contains("format");
    }
}
