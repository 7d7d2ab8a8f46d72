package io.queztl.cli.run;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.files.Home;
import io.queztl.cli.Cli;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class QuickRunTest {
    private static final Home HOME = new Home(System.getenv());

    /** What the library makes of the same words. */
    private static String slow(String... words) {
        List<String> all = new ArrayList<>(Arrays.asList(words));
        // Behind the image's name it would be a word of the command.
        all.add(1, "--print-spec");
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        int status =
                Cli.run(
                        new Home(System.getenv()),
                        InputStream.nullInputStream(),
                        out,
                        err,
                        all.toArray(String[]::new));
        assertThat(status).as(err.toString(StandardCharsets.UTF_8)).isZero();
        return out.toString(StandardCharsets.UTF_8);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "run|--exec|true",
                "run|--exec|echo \"a  b\" '${x}' \\ ä|--cold",
                "run|--cold",
                "run|-m|1G|-c|2|--exec|nproc|--name|box",
                "run|--memory|300|--cpus|12",
                "run|alpine",
                "run|alpine:3.20|ls|-la|--net|none",
                "run|--rm|-it|-m|1G|-c|2|--name|box|alpine|sh",
                "run|-e|A=b=c|--env|B=|-e|A=d|-w|/tmp|-u|1:2|-i|alpine|cat"
            })
    void read_isWhatTheLibraryReads(String line) {
        String[] words = line.split("\\|");
        VmSpec spec = Objects.requireNonNull(QuickRun.read(words));
        assertThat(VmSpecJson.write(spec, HOME) + "\n").isEqualTo(slow(words));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "ps|--exec|true",
                "run|alpine|--net|none",
                "run|alpine|--|ls",
                "run|debian",
                "run|-e|HOME|alpine",
                "run|-v|alpine",
                "run|-e|A=b|--exec|true",
                "run|-w|tmp|alpine",
                "run|-d|alpine",
                "run|--exec",
                "run|--exec|--cold",
                "run|--exec|a|--exec|b",
                "run|--exec|true|alpine",
                "run|--exec=true",
                "run|-m|x",
                "run|-c|1.5",
                "run|--help",
                "run|--net|user"
            })
    void anythingElse_isForTheLibrary(String line) {
        assertThat(QuickRun.read(line.split("\\|"))).isNull();
    }

    @Test
    void noWords_areForTheLibrary() {
        assertThat(QuickRun.read()).isNull();
        assertThat(QuickRun.read("run")).isNull();
    }
}
