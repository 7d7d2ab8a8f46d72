package io.queztl.e2e.project;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.QueztlVersion;
import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The POM states the version, and everything else follows it. */
class VersionTest {
    private static final Path ROOT = Launcher.ROOT;

    @TempDir private Path folder = Path.of("");

    private static String release() throws Exception {
        return Tool.run(ROOT.resolve("scripts/version.sh").toString(), "--release").strip();
    }

    private String shell(String commands) throws Exception {
        ProcessBuilder builder = new ProcessBuilder("sh", "-ec", commands);
        builder.environment().remove("QUEZTL_VERSION");
        builder.environment().put("GIT_CONFIG_GLOBAL", "/dev/null");
        builder.environment().put("ROOT", ROOT.toString());
        return Tool.run(builder.directory(folder.toFile())).strip();
    }

    private void createCheckout() throws Exception {
        shell(
                """
                mkdir -p scripts vm/linux/src/main
                cp "$ROOT/.gitattributes" . && cp "$ROOT"/scripts/version.sh "$ROOT"/scripts/is-built.sh scripts/
                echo '<revision>1.2.3</revision>' >pom.xml
                git init -q && git config user.name test && git config user.email test@localhost
                git add . && git commit -qm first
                """);
    }

    @Test
    void launcher_printsTheVersionOfTheCheckout() throws Exception {
        String version = Tool.run(ROOT.resolve("scripts/version.sh").toString()).strip();
        assertThat(version).startsWith(release()).isEqualTo(QueztlVersion.TEXT);
        assertThat(Tool.run(new ProcessBuilder(Queztl.LAUNCHER.command(List.of(), "--version"))))
                .startsWith("queztl " + version + "\n");
    }

    @Test
    void buildBetweenReleases_addsItsCommit() throws Exception {
        createCheckout();
        String between = "1.2.3+" + shell("git rev-parse HEAD").substring(0, 8);
        String archived =
                "cd \"$(mktemp -dp .git)\"; git -C ../.. archive HEAD | tar -x;"
                        + " scripts/version.sh";
        assertThat(shell("git tag v1.2.30; scripts/version.sh")).isEqualTo(between);
        assertThat(shell(archived)).isEqualTo(between);

        assertThat(shell("git tag v1.2.3; scripts/version.sh")).isEqualTo("1.2.3");
        assertThat(shell(archived)).isEqualTo("1.2.3");

        assertThat(shell("touch vm/linux/src/main/New.java; scripts/version.sh"))
                .isEqualTo(between + ".dirty");
        assertThat(shell("rm -rf .git; scripts/version.sh")).isEqualTo("1.2.3+unknown");
    }

    @Test
    void newCommit_outdatesTheBuild_butACopyWithoutGitKeepsIt() throws Exception {
        createCheckout();
        shell(
                """
                mkdir -p target/dist
                scripts/version.sh >target/dist/.version
                scripts/is-built.sh --sources >target/dist/.sources
                """);
        String built = "touch -d @1 target/dist/.built; scripts/is-built.sh && echo yes || echo no";
        assertThat(shell(built)).isEqualTo("yes");
        assertThat(shell("git commit -q --allow-empty -m second; " + built)).isEqualTo("no");
        assertThat(shell("rm -rf .git; " + built)).isEqualTo("yes");
    }

    @Test
    void manual_namesTheRelease() throws Exception {
        for (String page : List.of("CHANGELOG.md", "docs/use/upgrading.md")) {
            assertThat(Files.readAllLines(ROOT.resolve(page))).as(page).contains("## " + release());
        }
        Pattern example = Pattern.compile("<artifactId>queztl.*<version>(.*)</version>");
        for (String page : List.of("java.md", "offline.md", "testcontainers.md")) {
            String text = Files.readString(ROOT.resolve("docs/use").resolve(page));
            assertThat(example.matcher(text).results().map(found -> found.group(1)))
                    .as(page)
                    .containsOnly(release());
        }
    }
}
