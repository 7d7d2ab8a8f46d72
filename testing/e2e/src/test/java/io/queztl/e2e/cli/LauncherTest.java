package io.queztl.e2e.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * The script {@code queztl} in a checkout that is built, with a Java that says how it is started.
 */
@Timeout(600)
class LauncherTest {
    private static final String[] TRAINING = {"run", "-m", "128M", "--exec", "true"};

    private static final String JAVA =
            """
            #!/bin/sh
            for word; do
                case $word in
                    --refused*) echo "Unrecognized option: $word" >&2; exit 1 ;;
                    -version) exit ;;
                esac
            done
            printf 'word %s\\n' "$@"
            printf 'stream %s\n' "$(readlink /proc/$$/fd/0)" "$(readlink /proc/$$/fd/2)"
            env | grep -E '^(LC_|HOME|XDG_CACHE|JAVA_TOOL|JDK_JAVA)'
            """;

    @TempDir private Path folder = Path.of("");

    private Path checkout = Path.of("");
    private final Map<String, String> environment = new HashMap<>();

    private record Result(List<String> lines, int status) {
        String option(String start) {
            return lines.stream().filter(l -> l.startsWith(start)).findFirst().orElse("");
        }
    }

    @BeforeEach
    void make() throws Exception {
        checkout = folder.resolve("checkout");
        Path scripts = Files.createDirectories(checkout.resolve("scripts"));
        Path root = Path.of("../..").toAbsolutePath().normalize();
        Files.copy(root.resolve("queztl"), checkout.resolve("queztl"));
        for (String name : List.of("jdk.sh", "environment.sh", "is-built.sh")) {
            Files.copy(root.resolve("scripts").resolve(name), scripts.resolve(name));
        }
        Path dist = checkout.resolve("target/dist");
        Files.createDirectories(dist.resolve("boot"));
        Files.writeString(dist.resolve("queztl.jar"), "jar");
        Files.writeString(dist.resolve(".checksum"), "1");
        Files.writeString(dist.resolve(".built"), "");
        environment.put("PATH", "/usr/bin:/bin");
        environment.put("HOME", Files.createDirectory(folder.resolve("home")).toString());
        environment.put("QUEZTL_JDK", java("java", 25, JAVA).toString());
        environment.put("QUEZTL_AOT", "off");
    }

    /** Without a compiler, as a JRE is. */
    private Path java(String name, int version, String program) throws IOException {
        Path home = folder.resolve(name);
        Path java = Files.createDirectories(home.resolve("bin")).resolve("java");
        Files.writeString(java, program);
        Files.setPosixFilePermissions(java, PosixFilePermissions.fromString("rwxr-xr-x"));
        Files.writeString(home.resolve("release"), "JAVA_VERSION=\"%d.0.1\"\n".formatted(version));
        return home;
    }

    private Result run(String... arguments) throws Exception {
        ProcessBuilder builder =
                new ProcessBuilder("sh", checkout.resolve("queztl").toString())
                        .redirectErrorStream(true);
        builder.command().addAll(List.of(arguments));
        builder.environment().clear();
        builder.environment().putAll(environment);
        Process process = builder.start();
        process.getOutputStream().close();
        String said = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        return new Result(said.lines().toList(), process.waitFor());
    }

    @Test
    void built_runsOnAJavaWithoutACompiler_withTheArgumentsAsTheyAre() throws Exception {
        Result result = run("ps", "a  b", "*", "");
        assertThat(result.status()).isZero();
        assertThat(result.lines())
                .containsSequence(
                        "word io.queztl.cli/io.queztl.cli.Main",
                        "word ps",
                        "word a  b",
                        "word *",
                        "word ");
    }

    @Test
    void closedStreams_areNoFilesOfTheJvm() throws Exception {
        String line = "exec sh '%s' ps <&- 2>&-".formatted(checkout.resolve("queztl"));
        ProcessBuilder builder = new ProcessBuilder("sh", "-c", line);
        builder.environment().clear();
        builder.environment().putAll(environment);
        Process process = builder.start();
        assertThat(process.inputReader().readAllLines())
                .filteredOn(said -> said.startsWith("stream "))
                .containsExactly("stream /dev/null", "stream /dev/null");
        assertThat(process.waitFor()).isZero();
    }

    @Test
    void withoutALocale_theJvmHasUtf8_andHearsWhatItWas() throws Exception {
        environment.put("LC_ALL", "C");
        Result result = run("ps");
        assumeThat(result.option("LC_ALL="))
                .as("this host has no UTF-8 locale")
                .isNotEqualTo("LC_ALL=C");
        assertThat(result.option("LC_ALL=").toLowerCase(Locale.ROOT)).matches("lc_all=.*utf-?8");
        assertThat(result.lines()).contains("word -Dqueztl.was.LC_ALL=C");

        environment.remove("LC_ALL");
        environment.put("LANG", "xx_XX.UTF-8");
        assertThat(run("ps").lines())
                .contains("word -Dqueztl.was.LC_CTYPE=")
                .anyMatch(line -> line.startsWith("LC_CTYPE="));
    }

    @Test
    void optionsForAllJavaPrograms_count_butNotThoseItCannotStartWith() throws Exception {
        environment.put("JAVA_TOOL_OPTIONS", "-XX:+UseG1GC -Xmx32m \"-Da=b  c\" -Xmx3200m");
        environment.put("JDK_JAVA_OPTIONS", "-XX:+UseZGC");
        Result result = run("ps");
        assertThat(result.lines()).contains("JAVA_TOOL_OPTIONS=\"-Da=b  c\" -Xmx3200m");
        assertThat(result.option("JDK_JAVA_OPTIONS")).isEmpty();
    }

    @Test
    void javaThatDoesNotStart_isSaidInOneSentence() throws Exception {
        String refuses = JAVA.replace("--refused*", "--sun-misc*");
        environment.put("QUEZTL_JDK", java("newer", 31, refuses).toString());
        Result result = run("ps");
        assertThat(result.status()).isEqualTo(4);
        assertThat(result.lines()).hasSize(1);
        assertThat(result.lines().getFirst())
                .startsWith("queztl: Java 31 failed to start: Unrecognized option: --sun-misc");
    }

    @Test
    void optionsForQueztlAlone_reachTheJvm() throws Exception {
        environment.put("QUEZTL_JAVA_OPTIONS", "-Da=1 -Db=2");
        assertThat(run("ps").lines()).containsSequence("word -Da=1", "word -Db=2");
    }

    @Test
    void withoutJava_theErrorNamesTheCommandThatInstallsOne() throws Exception {
        Path script = checkout.resolve("scripts/jdk.sh");
        Files.writeString(
                script, Files.readString(script).replace("QUEZTL_JAVA=25", "QUEZTL_JAVA=999"));
        Result result = run("ps");
        assertThat(result.status()).isEqualTo(125);
        assertThat(result.lines()).hasSize(1);
        assertThat(result.lines().getFirst())
                .startsWith("queztl: no Java 999 or newer found")
                .containsPattern("install one with: (sudo|curl) ");
    }

    @Test
    void withoutHome_theAccountsCounts_orAPrivateFolder() throws Exception {
        environment.remove("HOME");
        Result result = run("ps");
        assertThat(result.option("HOME=/") + result.option("XDG_CACHE_HOME=/")).isNotEmpty();
        assertThat(Path.of(".cache")).doesNotExist();
    }

    @Test
    void movedOrCopied_hasAnAotCacheOfItsOwn() throws Exception {
        environment.remove("QUEZTL_AOT");
        String here = run(TRAINING).option("word -XX:AOTConfiguration=");
        Path moved = folder.resolve("moved");
        Files.move(checkout, moved, StandardCopyOption.ATOMIC_MOVE);
        checkout = moved;
        String there = run(TRAINING).option("word -XX:AOTConfiguration=");
        assertThat(here).contains("/home/.cache/queztl/aot/");
        assertThat(key(there)).isNotEmpty().isNotEqualTo(key(here));
        assertThat(run("ps").option("word -Dqueztl.aot=")).contains("/" + key(there) + ".aot");
    }

    @Test
    void unpackedAgain_findsItsAotCache_unlessTheTimesDiffer() throws Exception {
        environment.remove("QUEZTL_AOT");
        String option = "word -Dqueztl.aot=";
        String first = run("ps").option(option);
        Path jar = checkout.resolve("target/dist/queztl.jar");
        Files.copy(
                Files.move(jar, folder.resolve("old.jar")),
                jar,
                StandardCopyOption.COPY_ATTRIBUTES);
        assertThat(run("ps").option(option)).isNotEmpty().isEqualTo(first);
        Files.setLastModifiedTime(jar, FileTime.fromMillis(1000));
        assertThat(run("ps").option(option)).isNotEqualTo(first);
    }

    @Test
    void cachesOfThePackage_areUsedOnlyAtThePathAndTimeOfTheirTraining() throws Exception {
        environment.remove("QUEZTL_AOT");
        Files.writeString(checkout.resolve("queztl.aot"), "cache");
        Files.writeString(checkout.resolve("queztl.plain.aot"), "cache");
        Files.setLastModifiedTime(
                checkout.resolve("target/dist/.checksum"), FileTime.fromMillis(7000));
        Path trained = Files.writeString(checkout.resolve("queztl.aot.for"), checkout + " 7\n");
        assertThat(run("daemon").lines())
                .contains(
                        "word -XX:AOTCache=" + checkout + "/queztl.plain.aot",
                        "word -Dqueztl.script=" + checkout + "/queztl");
        for (String other : List.of(checkout + " 8\n", "/opt/queztl 7\n")) {
            Files.writeString(trained, other);
            assertThat(run("ps").option("word -Dqueztl.aot=")).contains("/home/.cache/queztl/aot/");
        }
    }

    @Test
    void guestOfTheUser_isNotRecordedForTheAotCache() throws Exception {
        environment.remove("QUEZTL_AOT");
        assertThat(run(TRAINING).lines()).contains("word -XX:AOTMode=record");
        for (String line :
                List.of(
                        "run",
                        "run alpine true",
                        "run --exec true",
                        "run -m 128M --exec true --kernel other")) {
            assertThat(run(line.split(" ")).lines())
                    .contains("word run")
                    .noneMatch(word -> word.contains("-XX:AOTMode"));
        }
    }

    @Test
    void everyKindOfProcess_usesItsAotCache_withoutMachineCode() throws Exception {
        environment.remove("QUEZTL_AOT");
        String option = "word -XX:AOTCache=";
        String key = run("ps").option("word -Dqueztl.aot=").replaceAll(".*=|[.]aot$", "");
        for (String suffix : List.of(".aot", ".plain.aot", ".daemon.aot")) {
            Files.writeString(Path.of(key + suffix), "cache");
        }
        assertThat(run("ps").lines())
                .contains(
                        option + key + ".aot",
                        "word -XX:-AOTAdapterCaching",
                        "word -XX:-AOTStubCaching");
        assertThat(run("daemon").lines()).contains(option + key + ".plain.aot");
        Files.createDirectories(folder.resolve("home/.local/share/queztl/cluster/raft"));
        assertThat(run("daemon").lines()).contains(option + key + ".daemon.aot");
    }

    private static String key(String configuration) {
        return configuration.replaceFirst(".*/([0-9]+)\\..*", "$1");
    }
}
