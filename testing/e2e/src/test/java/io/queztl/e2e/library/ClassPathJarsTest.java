package io.queztl.e2e.library;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.Home;
import io.queztl.base.process.QueztlProgram;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The jars that Queztl picks from a program's class path are those that the launcher has. */
class ClassPathJarsTest {
    private static final Path DIST = Path.of("../../target/dist");

    @TempDir Path cache = Path.of("");

    private Home home() {
        return new Home(Map.of("XDG_CACHE_HOME", cache.toString()));
    }

    private static List<String> classes(Path jar) throws IOException {
        try (ZipFile zip = new ZipFile(jar.toFile())) {
            return zip.stream()
                    .map(ZipEntry::getName)
                    .filter(name -> name.endsWith(".class") && !name.contains("-"))
                    .toList();
        }
    }

    /** Returns the names of the jars in a folder whose classes a process lacks. */
    private static List<String> missing(ProcessBuilder process, Path folder) throws IOException {
        List<String> command = process.command();
        Set<String> present = new HashSet<>();
        for (String jar : command.get(command.indexOf("-cp") + 1).split(":")) {
            present.addAll(classes(Path.of(jar)));
        }
        List<String> missing = new ArrayList<>();
        try (Stream<Path> files = Files.list(folder)) {
            for (Path jar : files.filter(file -> file.toString().endsWith(".jar")).toList()) {
                if (classes(jar).stream().noneMatch(present::contains)) {
                    missing.add(String.valueOf(jar.getFileName()).replaceFirst("-\\d.*", ""));
                }
            }
        }
        return missing;
    }

    @Test
    void runner_lacksOnlyTheCommandLine() throws IOException {
        assertThat(missing(QueztlProgram.runner(home()), DIST))
                .contains("picocli")
                .isSubsetOf(
                        "picocli",
                        "queztl-cli",
                        "queztl-node",
                        "jackson-databind",
                        "jackson-annotations");
    }

    @Test
    void daemon_lacksOnlyWhatItDoesNotUse() throws IOException {
        ProcessBuilder daemon = QueztlProgram.daemon(home());
        assertThat(missing(daemon, DIST)).isSubsetOf("jackson-databind", "jackson-annotations");
        assertThat(missing(daemon, DIST.resolve("daemon"))).containsExactly("slf4j-jdk14");
    }
}
