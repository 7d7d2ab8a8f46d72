package io.queztl.cli.run;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.spec.HealthCheckSpec;
import io.queztl.api.spec.ImageConfig;
import io.queztl.api.spec.ImageOverrides;
import io.queztl.base.files.Home;
import io.queztl.cli.Cli;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

class ContainerOptionsTest {
    private static final ImageConfig IMAGE =
            new ImageConfig(
                    List.of("/entry"),
                    List.of("serve"),
                    Map.of("PATH", "/bin", "MODE", "fast"),
                    "/app",
                    "www",
                    List.of(),
                    List.of(),
                    List.of(),
                    HealthCheckSpec.NONE);

    @TempDir private Path folder = Path.of("");

    private static ImageOverrides changes(Map<String, String> host, String... line) {
        ContainerOptions options = new ContainerOptions();
        CommandLine parser =
                new CommandLine(CommandLine.Model.CommandSpec.forAnnotatedObject(options));
        assertThat(parser.parseArgs(line).unmatched()).isEmpty();
        return options.overrides(null, host);
    }

    @Test
    void nothing_changesNothing() {
        assertThat(changes(Map.of()).applyTo(IMAGE)).isEqualTo(IMAGE);
    }

    @Test
    void variables_areTextWhateverIsInThem_andTheHostsWithoutAValue() throws Exception {
        Path file = folder.resolve("variables");
        byte[] odd =
                "\ufeff# all of them\r\n\n  FIRST= a 'b' \"c\" # d\r\nHOSTS\nNONE\nMODE=slow\n"
                        .getBytes(StandardCharsets.UTF_8);
        Files.write(file, odd);
        Map<String, String> found =
                changes(
                                Map.of("HOSTS", "x\ny", "TERM", "vt100"),
                                "--env-file",
                                file.toString(),
                                "-e",
                                "MODE=a=b c",
                                "-eTERM",
                                "--env",
                                "EMPTY=",
                                "-e",
                                "PATH")
                        .applyTo(IMAGE)
                        .environment();
        assertThat(found)
                .containsOnlyKeys("FIRST", "HOSTS", "MODE", "TERM", "EMPTY")
                .containsEntry("FIRST", " a 'b' \"c\" # d")
                .containsEntry("HOSTS", "x\ny")
                .containsEntry("MODE", "a=b c")
                .containsEntry("TERM", "vt100")
                .containsEntry("EMPTY", "");
    }

    @Test
    void entrypoint_takesThePlaceOfTheImagesCommand_too() {
        ImageConfig other = changes(Map.of(), "--entrypoint", "/bin/ls").applyTo(IMAGE);
        assertThat(other.words(List.of())).containsExactly("/bin/ls");
        assertThat(other.words(List.of("-l"))).containsExactly("/bin/ls", "-l");
        ImageConfig none = changes(Map.of(), "--entrypoint", "").applyTo(IMAGE);
        assertThat(none.words(List.of())).isEmpty();
        assertThat(none.words(List.of("id"))).containsExactly("id");
    }

    private static String refused(int status, String... line) {
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        int found =
                Cli.run(
                        new Home(System.getenv()),
                        InputStream.nullInputStream(),
                        OutputStream.nullOutputStream(),
                        err,
                        line);
        String said = err.toString(StandardCharsets.UTF_8);
        assertThat(found).as(said).isEqualTo(status);
        assertThat(said).startsWith("queztl: ").hasLineCount(1);
        return said;
    }

    @Test
    void whatMakesNoSense_isRefusedInOneSentence() throws Exception {
        assertThat(refused(2, "run", "--rm", "--persist", "x", "alpine")).contains("--persist");
        assertThat(refused(2, "run", "-e", "A=1")).contains("IMAGE");
        assertThat(refused(2, "run", "-w", "tmp", "alpine")).contains("starts with /");
        assertThat(refused(2, "run", "--entrypoint", "x", "--exec", "y", "alpine"))
                .contains("--entrypoint");
        assertThat(refused(2, "run", "-u", "me", "debian")).contains("--user");
        assertThat(refused(2, "run", "-v", "/data", "alpine")).contains("FOLDER:/PATH");
        assertThat(refused(2, "run", "-v", folder + ":/x:rx", "--exec", "true")).contains("'rx'");
        assertThat(refused(2, "run", "-v", folder + ":/x/..", "--exec", "true")).contains("root");
        assertThat(refused(4, "run", "-v", folder + "/no:/x", "--exec", "true"))
                .contains("does not exist");
        assertThat(refused(4, "run", "-v", "/dev/null:/x", "--exec", "true"))
                .contains("neither a folder nor a regular file");
        assertThat(refused(2, "run", "-v", ".:/x", "--kernel", "k")).contains("--share");
    }
}
