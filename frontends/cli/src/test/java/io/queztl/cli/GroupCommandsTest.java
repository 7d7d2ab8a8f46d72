package io.queztl.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.Home;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** {@code queztl group} on a node without a cluster. */
final class GroupCommandsTest {
    @TempDir private Path folder = Path.of("");

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '"',
            value = {
                "ls --json                                   | 0  | []",
                "create web --max 3 alpine sh -c true --help | 12 | run 'queztl cluster init'",
                "create -p 80 web alpine --cold=false ls -l  | 12 | run 'queztl cluster init'",
                "inspect web                                 | 11 | there is no group 'web'",
                "update web -e A=1                           | 11 | there is no group 'web'",
                "rm web                                      | 11 | there is no group 'web'",
                "create web --min 3 --max 2 alpine           | 2  | above the maximum of 2",
                "create web --min 0 --max 2 alpine           | 2  | no load to grow by",
                "create web --cpu-target 95% alpine          | 2  | from 1 to 90, not 95",
                "create web --shrink-after soon alpine       | 2  | --shrink-after takes a time",
                "create web -v a:/b alpine                   | 2  | --volume",
                "create web debian                           | 2  | a full system",
                "scale web                                   | 2  | nothing to change",
                "scale web 2 --max 3                         | 2  | COUNT sets both",
            })
    void command_isAnsweredInOneLine(String typed, int status, String answer) {
        Home home =
                new Home(
                        Map.of(
                                "XDG_DATA_HOME",
                                folder.toString(),
                                "XDG_RUNTIME_DIR",
                                folder.toString()));
        ByteArrayOutputStream output = new ByteArrayOutputStream();
        int result =
                Cli.run(
                        home,
                        InputStream.nullInputStream(),
                        output,
                        output,
                        ("group " + typed).split(" "));
        assertThat(output.toString(StandardCharsets.UTF_8)).contains(answer).hasLineCount(1);
        assertThat(result).isEqualTo(status);
    }
}
