package io.queztl.e2e.library;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.LocalRegistry;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Tool;
import io.queztl.testkit.LongTest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Somebody else's Maven projects have VMs from the libraries that a clone installs. */
@Timeout(7200)
class OutsideProjectTest {
    private static final Path ROOT = Path.of("../..").toAbsolutePath().normalize();

    /** With the clone, and a repository that is not the user's own. */
    @TempDir static Path libraries = Path.of("");

    @TempDir Path folder = Path.of("");

    @BeforeAll
    static void install() throws Exception {
        Path clone = libraries.resolve("clone");
        run(libraries, "git", "clone", "-q", "--depth=1", "file://" + ROOT, clone.toString());
        maven(
                clone,
                "-q",
                "install",
                "-Dmaven.test.skip=true",
                "-pl",
                "frontends/junit,frontends/testcontainers",
                "-am");
    }

    /** The engine of Testcontainers would stay for more tests. */
    @AfterAll
    static void endEngine() {
        OwnFolders.endProcesses(libraries);
    }

    private static String maven(Path where, String... more) throws Exception {
        List<String> words = new ArrayList<>();
        words.add(libraries.resolve("clone/mvnw").toString());
        words.addAll(
                List.of("-B", "-ntp", "-Dmaven.repo.local=" + libraries.resolve("repository")));
        words.addAll(List.of(more));
        return run(where, words.toArray(String[]::new));
    }

    private static String run(Path where, String... words) throws Exception {
        ProcessBuilder builder = new ProcessBuilder(words).directory(where.toFile());
        // The engine that the tests have is theirs alone.
        builder.environment().put("XDG_RUNTIME_DIR", libraries.toString());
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
            String _ = run(folder, project.resolve("images.sh").toString(), registry.host());
            String said = maven(project, "test", "-Dregistry=" + registry.host());
            assertThat(said).contains("Tests run: 7, Failures: 0, Errors: 0, Skipped: 0");
            tell(said, "started ");
        }
    }
}
