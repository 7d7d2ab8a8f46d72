package io.queztl.e2e.appliance;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.appliance.SystemVersion;
import io.queztl.e2e.formats.Release;
import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.Tool;
import io.queztl.node.appliance.UpdateFile;
import io.queztl.testkit.Prerequisites;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The appliance's own scripts write and read updates whose two images are lines of text. */
class UpdateFormatTest {
    private static final Path FIXTURE = Launcher.ROOT.resolve("testing/e2e/fixtures/appliance-1");
    private static final Path UPDATE = FIXTURE.resolve("queztl.update");
    private static final Path READER =
            Launcher.ROOT.resolve(
                    "deploy/appliance/system/usr/lib/queztl-appliance/update-file.sh");
    private static final String IMAGES = "the system\nthe kernel image\n";

    /** What the command line of c576597b takes for the version, in the first 64 bytes. */
    private static final Pattern RELEASED_HEADER =
            Pattern.compile("queztl-update [0-9]+\n([0-9a-z.]+) ");

    /** GPT's 36 characters of a label, without "queztl_". */
    private static final int LONGEST_VERSION = 29;

    @TempDir Path folder = Path.of("");

    private String bash(String script, Object... arguments) throws Exception {
        ProcessBuilder builder = new ProcessBuilder("bash", "-euo", "pipefail", "-c", script);
        Stream.of(arguments).map(Object::toString).forEach(builder.command()::add);
        return Tool.result(builder.directory(folder.toFile())).out();
    }

    /** Returns the name of the system and its images, or the refusal. */
    private String read(Path reader, Path keyFolder, Path update) throws Exception {
        return bash(
                """
                . "$0"
                refuse() { echo "error: $1" && exit; }
                cat "$2" | {
                    read_header "$1/update-key.pem"
                    read_images .
                    echo "${new_name:-$new}"
                    cat "queztl_$new"{_*.system,.efi}
                }
                """,
                reader,
                keyFolder,
                update);
    }

    private String build(String script) throws Exception {
        return bash(". \"$0/scripts/appliance-update.sh\"\n" + script, Launcher.ROOT).strip();
    }

    @ParameterizedTest
    @CsvSource({"appliance-1, 20261230.030000", "c576597b, 20261230.120000"})
    void updateWhoseVersionIsADate_isRead(String fixture, String version) throws Exception {
        Path update = FIXTURE.resolveSibling(fixture).resolve("queztl.update");
        assertThat(UpdateFile.of(update)).isEqualTo(new UpdateFile(update, version, version));
        assertThat(read(READER, FIXTURE.resolveSibling(fixture), update))
                .isEqualTo(version + "\n" + IMAGES);
    }

    @Test
    void newUpdate_isAcceptedByTheReleasesReader_andNamedByTodays() throws Exception {
        String name = "0.5.0+1a2b3c4d.dirty-20270131.090000";
        String version = build("system_version 0.5.0+1a2b3c4d.dirty 20270131.090000");
        build(
                """
                openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out key
                openssl pkey -in key -pubout -out update-key.pem
                echo 'the system' >system
                echo 'the kernel image' >kernel
                print_update key %s %s %s system kernel >update
                """
                        .formatted(version, name, UUID.randomUUID()));
        Path update = folder.resolve("update");

        Matcher header = RELEASED_HEADER.matcher(Files.readString(update).substring(0, 64));
        assertThat(header.lookingAt()).isTrue();
        assertThat(header.group(1)).isEqualTo(version);
        assertThat(read(Release.C576597B.file("update-file.sh"), folder, update))
                .isEqualTo(version + "\n" + IMAGES);

        assertThat(read(READER, folder, update)).isEqualTo(name + "\n" + IMAGES);
        assertThat(UpdateFile.of(update)).isEqualTo(new UpdateFile(update, version, name));
        assertThat(SystemVersion.name(version, "0.5.0+1a2b3c4d.dirty")).isEqualTo(name);
        assertThat(SystemVersion.name(version, null)).isEqualTo("0.5.0-20270131.090000");
    }

    /** An appliance's updater runs this comparison, and its boot loader has the same order. */
    @Test
    void systemVersions_followEveryDate_byReleaseAndThenByTime() throws Exception {
        Prerequisites.require(
                Files.exists(Tool.find("systemd-analyze")), "systemd is not installed");
        String earlier = "99991231.235959";
        for (String each :
                List.of(
                        "0.5.0+ffffffff 20261230.235959",
                        "0.5.0 20270101.090000",
                        "0.5.0 20270101.100000",
                        "0.5.0+00000000.dirty 20280101.000000",
                        "0.5.1 20270102.000000",
                        "0.10.0 20270101.000000",
                        "1.0.0-rc1 20270101.000000",
                        "999.999.999 20270101.000000")) {
            String version = build("system_version " + each);
            assertThat(version).hasSizeLessThanOrEqualTo(LONGEST_VERSION);
            // With an operator, the status is 0 only if the relation holds.
            Tool.run("systemd-analyze", "compare-versions", version, "gt", earlier);
            earlier = version;
        }
        assertThat(build("system_version 0.5.1000 20270101.000000 || echo refused"))
                .isEqualTo("refused");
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
        assertThat(read(READER, FIXTURE, Files.writeString(folder.resolve("changed"), changed)))
                .startsWith("error: ")
                .contains(reason)
                .hasLineCount(1);
    }
}
