package io.queztl.e2e.appliance;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.Tool;
import io.queztl.node.appliance.UpdateFile;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The appliance's own script reads an update of format 1, whose two images are lines of text. */
class UpdateFormatTest {
    private static final Path FIXTURE = Launcher.ROOT.resolve("testing/e2e/fixtures/appliance-1");
    private static final Path UPDATE = FIXTURE.resolve("queztl.update");

    @TempDir Path folder = Path.of("");

    private String read(Path update) throws Exception {
        return Tool.result(
                        new ProcessBuilder(
                                        "bash",
                                        "-euo",
                                        "pipefail",
                                        "-c",
                                        """
                                        . "$0/deploy/appliance/system/usr/lib/queztl-appliance/update-file.sh"
                                        refuse() { echo "error: $1" && exit; }
                                        cat "$2" | { read_header "$1/update-key.pem"; read_images .; cat "queztl_$new"{_*.system,.efi}; }
                                        """,
                                        Launcher.ROOT.toString(),
                                        FIXTURE.toString(),
                                        update.toString())
                                .directory(folder.toFile()))
                .out();
    }

    @Test
    void updateOfFormat1_isRead() throws Exception {
        assertThat(UpdateFile.of(UPDATE).version()).isEqualTo("20261230.030000");
        assertThat(read(UPDATE)).isEqualTo("the system\nthe kernel image\n");
    }

    @ParameterizedTest
    @CsvSource({
        "update 1, update 2, no update that this system can read",
        "20261230, 20271230, signature is wrong",
        "(?m)^ME.*, '', signature is wrong",
        "the system, the System, damaged or incomplete",
        "image\\n, '', damaged or incomplete"
    })
    void changedUpdate_isRefused(String pattern, String replacement, String reason)
            throws Exception {
        String changed = Files.readString(UPDATE).replaceFirst(pattern, replacement);
        assertThat(read(Files.writeString(folder.resolve("changed"), changed)))
                .startsWith("error: ")
                .contains(reason)
                .hasLineCount(1);
    }
}
