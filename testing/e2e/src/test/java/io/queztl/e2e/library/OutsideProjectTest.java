package io.queztl.e2e.library;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import io.queztl.cli.Main;
import io.queztl.e2e.docker.ComposeFixture;
import io.queztl.e2e.support.LocalRegistry;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.random.Seeds;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** What {@code ./dev release} builds, and other people's Maven projects that use it. */
@Timeout(7200)
@Tag("packaging")
class OutsideProjectTest {
    private static final Path ROOT = Path.of("../..").toAbsolutePath().normalize();
    private static final String KEY = "release@example.org";

    /** With the release, gpg's keys, and a local repository that is not the user's own. */
    @TempDir static Path libraries = Path.of("");

    @TempDir Path folder = Path.of("");

    private static Release release = new Release(Path.of(""), "");

    @BeforeAll
    static void buildRelease() throws Exception {
        Files.setPosixFilePermissions(libraries, PosixFilePermissions.fromString("rwx------"));
        run(libraries, "gpg", "--batch", "--passphrase=", "--quick-gen-key", KEY, "ed25519");
        release = Release.build(libraries, settings(), "maven", "chart");
    }

    private static Map<String, String> settings() {
        // The Javadoc of the internal modules takes minutes, so only the long run has it.
        String options = "-XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Xms512m -Dmaven.javadoc.skip=";
        return Map.of(
                "MAVEN_OPTS",
                options + !Seeds.all(),
                "GNUPGHOME",
                libraries.toString(),
                "QUEZTL_SIGNING_KEY",
                KEY,
                "QUEZTL_MAINTAINER",
                "Tests & Co <" + KEY + ">",
                "QUEZTL_PROJECT_URL",
                "https://example.org/queztl");
    }

    /** The engine of Testcontainers would stay for more tests. */
    @AfterAll
    static void endEngine() throws Exception {
        run(libraries, "gpgconf", "--kill", "gpg-agent");
        OwnFolders.endProcesses(libraries);
    }

    private static String maven(Path where, String... more) throws Exception {
        List<String> words = new ArrayList<>();
        words.add(libraries.resolve("clone/mvnw").toString());
        words.addAll(
                List.of("-B", "-ntp", "-Dmaven.repo.local=" + libraries.resolve("repository")));
        words.add("-Dqueztl.release=" + release.version());
        words.add("-Dqueztl.repository=" + release.maven().toUri());
        words.addAll(List.of(more));
        return run(where, words.toArray(String[]::new));
    }

    private static String run(Path where, String... words) throws Exception {
        ProcessBuilder builder = new ProcessBuilder(words).directory(where.toFile());
        // The engine that the tests have is theirs alone.
        builder.environment().put("XDG_RUNTIME_DIR", libraries.toString());
        builder.environment().put("GNUPGHOME", libraries.toString());
        builder.environment().remove("DOCKER_HOST");
        return Tool.run(builder);
    }

    private Path project(String name) throws IOException {
        Path from = ROOT.resolve("testing/e2e").resolve(name);
        Path to = folder.resolve("project");
        try (Stream<Path> files = Files.walk(from)) {
            for (Path each :
                    files.filter(file -> !file.startsWith(from.resolve("target"))).toList()) {
                Path _ = Files.copy(each, to.resolve(from.relativize(each).toString()));
            }
        }
        return to;
    }

    private static void tell(String said, String beginning) {
        said.lines().filter(line -> line.startsWith(beginning)).forEach(System.err::println);
    }

    @Test
    void everyArtifact_isCompleteAndSigned() throws Exception {
        String[] ids = requireNonNull(release.maven().resolve("io/queztl").toFile().list());
        assertThat(ids)
                .contains("queztl", "queztl-junit", "queztl-testcontainers", "queztl-stock")
                .doesNotContain("queztl-testkit", "queztl-test-limits");
        for (String id : ids) {
            assertThat(release.artifact(id, ".pom"))
                    .content()
                    .contains("<description>", "<license>", "<name>Tests &amp; Co</name>")
                    .contains("<url>https://example.org/queztl</url>", "<connection>scm:git:")
                    .doesNotContain("${");
            List<String> suffixes = new ArrayList<>(List.of(".pom", ".jar", "-sources.jar"));
            if (Seeds.all() || id.equals("queztl")) {
                suffixes.add("-javadoc.jar");
            }
            for (String suffix : suffixes) {
                assertThat(release.artifact(id, suffix + ".sha1")).exists();
                run(libraries, "gpg", "--verify", "" + release.artifact(id, suffix + ".asc"));
            }
        }
        try (ZipFile javadoc = new ZipFile(release.artifact("queztl", "-javadoc.jar").toFile())) {
            assertThat(javadoc.stream().map(ZipEntry::getName))
                    .anyMatch(name -> name.endsWith("io/queztl/Vm.html"));
        }
        run(release.files(), "gpg", "--verify", "SHA256SUMS.asc", "SHA256SUMS");
        assertThat(run(release.files(), "sha256sum", "--check", "SHA256SUMS")).hasLineCount(3);
    }

    @Test
    void sbom_listsTheLibrariesAndWhatElseIsBundled() throws Exception {
        Path file = release.files().resolve("queztl-" + release.version() + ".cdx.json");
        JsonObject sbom = JsonObject.of(Json.parse(Files.readString(file)));
        assertThat(sbom.text("bomFormat")).isEqualTo("CycloneDX");
        assertThat(sbom.objects("components").stream().map(each -> each.text("name")))
                .contains("picocli", "jetty-server", "ratis-server", "queztl-daemon")
                .contains("openjdk", "busybox-static", "@novnc/novnc", "@xterm/xterm")
                .anyMatch(name -> name.startsWith("linux-"))
                .doesNotContain("assertj-core", "junit-jupiter", "queztl-testkit");
    }

    @Test
    void chart_hasTheVersion_andUsesTheImageOfIt() throws Exception {
        String version = release.version();
        assertThat(run(release.files(), "tar", "-xOf", "queztl-" + version + ".tgz"))
                .contains("\nversion: " + version + "\n", "  tag: \"" + version + "\"\n");
    }

    @Test
    @LongTest
    void secondBuild_inAnotherFolder_hasIdenticalJars() throws Exception {
        Map<String, String> settings = new HashMap<>(settings());
        settings.putAll(Map.of("TZ", "Asia/Tokyo", "LC_ALL", "C"));
        Map<String, String> first = release.jars();
        Map<String, String> second = Release.build(folder, settings, "maven").jars();
        // That jar is the result of a training run.
        String trained = String.valueOf(translations().getFileName());
        assertThat(first.remove(trained)).isNotNull();
        assertThat(second.remove(trained)).isNotNull();
        assertThat(second).isEqualTo(first);
    }

    private static Path translations() {
        return release.artifact("queztl-stock", "-translations.jar");
    }

    @Test
    void jarWithTranslations_servesTheRunnerOfAFirstVm() throws Exception {
        run(libraries, "gpg", "--verify", translations() + ".asc");
        // The tests' own class path adds only other people's libraries.
        List<String> jars = new ArrayList<>(List.of(translations().toString()));
        for (String id : requireNonNull(release.maven().resolve("io/queztl").toFile().list())) {
            jars.add(release.artifact(id, ".jar").toString());
        }
        jars.add(System.getProperty("java.class.path"));
        List<String> queztl =
                new ArrayList<>(
                        List.of(
                                "env",
                                "QUEZTL_AOT=off",
                                "QUEZTL_ACCEL=software",
                                "XDG_CACHE_HOME=" + folder.resolve("cache")));
        queztl.addAll(Queztl.java(Main.class));
        queztl.set(queztl.indexOf("-cp") + 1, String.join(":", jars));
        try {
            OwnFolders user = new OwnFolders(folder, queztl);
            user.done("run", "-d", "--name", "vm", "--stats", "--exec", "true");
            user.done("wait", "vm");
            assertThat(user.run("logs", "vm").toString()).containsPattern("\n  stored +[1-9]");
        } finally {
            OwnFolders.endProcesses(folder);
        }
    }

    @Test
    @LongTest
    void junit_givesEachTestItsVm() throws Exception {
        String said = maven(project("outside"), "test");
        assertThat(said).contains("Tests run: 51, Failures: 0, Errors: 0, Skipped: 0");
        tell(said, "a test with");
    }

    @Test
    void testcontainers_hasDatabases() throws Exception {
        Path project = project("containers");
        try (LocalRegistry registry = LocalRegistry.start(folder)) {
            String script = project.resolve("images.sh").toString();
            String _ = run(folder, script, registry.host(), ComposeFixture.debian().toString());
            String said = maven(project, "test", "-Dregistry=" + registry.host());
            assertThat(said).contains("Tests run: 7, Failures: 0, Errors: 0, Skipped: 0");
            tell(said, "started ");
        }
    }
}
