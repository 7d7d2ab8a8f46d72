package io.queztl.base.process;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import java.util.zip.ZipFile;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ClassPathJvmTest {
    private static final Home HOME = new Home(Map.of());

    @TempDir Path folder = Path.of("");

    private ClassPathJvm jvm() throws IOException {
        Path classes = Files.createDirectories(folder.resolve("classes"));
        Path hotspot = folder.resolve("hotspot");
        if (!Files.exists(hotspot)) {
            Files.writeString(Files.createDirectory(hotspot).resolve("regions.json"), "[]");
            Files.writeString(classes.resolve("A.class"), "first");
        }
        OwnJars jars = new OwnJars(List.of(classes), List.of(Path.of("/daemon.jar")), hotspot);
        return new ClassPathJvm(jars, new CacheFolder(folder.resolve("cache")));
    }

    private static String withoutPath(String option) {
        return option.replaceFirst("([:=])(/|\\$dist).*", "$1");
    }

    @Test
    void options_areThoseOfTheLauncher() throws IOException {
        String script = Files.readString(Path.of("../../queztl"));
        String function = script.substring(script.indexOf("\njvm() {"));
        List<String> expected =
                Stream.of(function.substring(0, function.indexOf("\n}")).split("[\\s\"]+"))
                        .filter(word -> word.startsWith("-"))
                        .map(ClassPathJvmTest::withoutPath)
                        .toList();
        assertThat(
                        jvm().command(HOME, false).stream()
                                .filter(word ->
                                        word.startsWith("-") && !word.startsWith("-Dqueztl.cpu."))
                                .takeWhile(word -> !word.startsWith("--enable-native-access"))
                                .map(ClassPathJvmTest::withoutPath))
                .hasSizeGreaterThan(20)
                .containsExactlyInAnyOrderElementsOf(expected);
    }

    @Test
    void classFolder_isPackedOnceForEachContent() throws IOException {
        ClassPathJvm first = jvm();
        assertThat(jvm().key()).isEqualTo(first.key());
        Files.writeString(folder.resolve("classes/A.class"), "changed");
        ClassPathJvm second = jvm();
        assertThat(second.key()).isNotEqualTo(first.key());
        try (ZipFile jar = new ZipFile(second.command(HOME, false).getLast())) {
            assertThat(jar.getInputStream(jar.getEntry("A.class"))).hasContent("changed");
        }
    }

    @Test
    void daemonsClassPath_startsWithTheRunners() throws IOException {
        assertThat(jvm().command(HOME, true).getLast())
                .isEqualTo(jvm().command(HOME, false).getLast() + ":/daemon.jar");
    }

    @Test
    void optionsThatPreventTheStart_areRemovedFromTheEnvironment() {
        Map<String, String> environment = new HashMap<>();
        environment.put("JAVA_TOOL_OPTIONS", "-XX:+UseG1GC -Xmx1g -Xmx64m");
        environment.put("JDK_JAVA_OPTIONS", "-XX:+UseZGC");
        ClassPathJvm.adjust(environment);
        assertThat(environment)
                .isEqualTo(Map.of("JAVA_TOOL_OPTIONS", "-Xmx1g", "MALLOC_ARENA_MAX", "1"));
    }
}
