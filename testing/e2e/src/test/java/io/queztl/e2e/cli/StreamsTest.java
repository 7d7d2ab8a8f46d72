package io.queztl.e2e.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.process.ShellText;
import io.queztl.e2e.support.Queztl;
import io.queztl.testkit.LongTest;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** What a shell connects to the command of a guest: pipes, files, and readers that leave. */
@Timeout(600)
class StreamsTest {
    @TempDir Path folder = Path.of("");

    /** What a line of bash prints, in which {@code queztl} is a function. */
    private String bash(String line) throws Exception {
        String command = ShellText.quoted(Queztl.command());
        Process process =
                new ProcessBuilder(
                                List.of(
                                        "bash",
                                        "-c",
                                        "queztl() { " + command + " \"$@\"; }; " + line))
                        .directory(folder.toFile())
                        .redirectErrorStream(true)
                        .start();
        try (InputStream out = process.getInputStream()) {
            return new String(out.readAllBytes(), StandardCharsets.UTF_8);
        } finally {
            process.destroyForcibly();
        }
    }

    private byte[] random(String name, int bytes) throws IOException {
        byte[] content = new byte[bytes];
        new Random(bytes).nextBytes(content);
        Files.write(folder.resolve(name), content);
        return content;
    }

    @Test
    void anyBytes_arriveAsTheyAre() throws Exception {
        byte[] content = random("in", 3 << 20);
        String line = "cat in | queztl run --exec 'cat; echo e >&2; exit 3' >out 2>err; echo $?";
        assertThat(bash(line)).isEqualTo("3\n");
        assertThat(folder.resolve("out")).hasBinaryContent(content);
        assertThat(folder.resolve("err")).hasContent("e");
    }

    /** As if the command ran here: what it has not read is there for the next one. */
    @Test
    void loopOfRead_losesNoLine() throws Exception {
        String loop = " while read a; do queztl run --exec \"read b; echo $a \\$b\"; done";
        assertThat(bash("printf '1\\n2\\n3\\n' |" + loop)).isEqualTo("1 2\n3\n");
        Files.writeString(folder.resolve("lines"), "4\n5\n6\n");
        assertThat(bash("{" + loop + "; } <lines")).isEqualTo("4 5\n6\n");
    }

    @Test
    void readerThatLeaves_endsTheCommand() throws Exception {
        assertThat(bash("queztl run --exec yes | head -n 1; echo ${PIPESTATUS[0]}"))
                .isEqualTo("y\n141\n");
    }

    @Test
    void outputThatCannotBeWritten_isSaid() throws Exception {
        assertThat(bash("queztl run --exec 'echo hi' >/dev/full; echo $?"))
                .startsWith("queztl: cannot write to standard output: ")
                .endsWith(".\n4\n")
                .hasLineCount(2);
    }

    @Test
    @LongTest
    void gibibyte_arrivesAsItIs() throws Exception {
        String line =
                "openssl enc -aes-128-ctr -K 1 -iv 1 -in /dev/zero 2>/dev/null | head -c 1G |"
                        + " tee >(sha256sum >before) | queztl run --exec cat | sha256sum >after;"
                        + " sleep 1; cmp before after && echo same";
        assertThat(bash(line)).isEqualTo("same\n");
    }
}
