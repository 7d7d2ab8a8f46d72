package io.queztl.testcontainers;

import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Asks a process of Queztl where its engine is: that of the program {@code queztl}, if one is
 * named, or one of the jars that came with this class.
 */
final class Engine {
    /** A program, or a JDK, in place of what is found. */
    static final String PROGRAM = "queztl.program";

    static final String JAVA = "queztl.java";

    private static final int OLDEST = 25;
    private static final Pattern VERSION = Pattern.compile("(?m)^JAVA_VERSION=\"(\\d+)");

    private Engine() {}

    /**
     * Starts it unless it runs.
     *
     * @return what {@code DOCKER_HOST} has to be
     * @throws IOException with a reason, if it does not start
     */
    static String address() throws IOException, InterruptedException {
        Path errors = Files.createTempFile("queztl", ".err");
        try {
            Process process =
                    new ProcessBuilder(command())
                            .redirectInput(new File("/dev/null"))
                            .redirectError(errors.toFile())
                            .start();
            String printed;
            try (InputStream in = process.getInputStream()) {
                printed = new String(in.readAllBytes(), StandardCharsets.UTF_8).strip();
            }
            if (process.waitFor() != 0 || !printed.startsWith("unix://")) {
                throw new IOException(
                        new String(Files.readAllBytes(errors), StandardCharsets.UTF_8).strip());
            }
            return printed;
        } finally {
            Files.deleteIfExists(errors);
        }
    }

    private static List<String> command() throws IOException {
        String program = System.getProperty(PROGRAM, System.getenv("QUEZTL_PROGRAM"));
        if (program != null) {
            return List.of(program, "docker");
        }
        Path java =
                java(
                        System.getProperty(JAVA, System.getenv("QUEZTL_JAVA_HOME")),
                        Path.of(System.getProperty("java.home")),
                        System.getenv(),
                        installations());
        if (java == null) {
            throw new IOException(
                    "it needs a JDK %d or newer; name its folder in QUEZTL_JAVA_HOME."
                            .formatted(OLDEST));
        }
        List<String> command = new ArrayList<>();
        command.add(java.resolve("bin/java").toString());
        command.addAll(
                List.of(
                        "-XX:+UseSerialGC",
                        "-Xms80m",
                        "-Xmn64m",
                        // What the tests log with is on the class path, too.
                        "-Dslf4j.provider=org.slf4j.helpers.NOP_FallbackServiceProvider",
                        "--sun-misc-unsafe-memory-access=allow",
                        "--enable-native-access=ALL-UNNAMED",
                        "-cp",
                        System.getProperty("java.class.path"),
                        "io.queztl.cli.Main",
                        "docker"));
        return command;
    }

    /** The folders into which JDKs are usually installed. */
    private static List<Path> installations() {
        String home = System.getProperty("user.home");
        return List.of(
                Path.of("/usr/lib/jvm"),
                Path.of("/usr/java"),
                Path.of("/opt/java"),
                Path.of(home, ".sdkman/candidates/java"),
                Path.of(home, ".jdks"));
    }

    /**
     * A Java that is new enough: the one that was named, that of this process, what the environment
     * has, or one in some folders.
     *
     * @param named null if none was
     * @return null if there is none
     */
    static @Nullable Path java(
            @Nullable String named, Path own, Map<String, String> environment, List<Path> folders)
            throws IOException {
        List<Path> homes = new ArrayList<>();
        if (named != null) {
            homes.add(Path.of(named));
        } else {
            homes.add(own);
            // Where CI services say what they have.
            environment.forEach((name, value) -> {
                if (name.matches("JAVA_HOME(_\\d+.*)?") && !value.isEmpty()) {
                    homes.add(Path.of(value));
                }
            });
            for (Path folder : folders) {
                File[] installed = folder.toFile().listFiles();
                if (installed != null) {
                    Arrays.stream(installed).sorted().map(File::toPath).forEach(homes::add);
                }
            }
        }
        for (Path home : homes) {
            Path release = home.resolve("release");
            if (Files.isRegularFile(release) && Files.isReadable(release)) {
                Matcher version = VERSION.matcher(Files.readString(release));
                if (version.find() && Integer.parseInt(version.group(1)) >= OLDEST) {
                    return home;
                }
            }
        }
        return null;
    }
}
