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
 * Starts Queztl's Docker engine and finds its socket. It runs {@code queztl docker}: the configured
 * program, or else the jars on the class path.
 */
final class Engine {
    /** System properties that name the {@code queztl} program and the JDK. */
    static final String PROGRAM = "queztl.program";

    static final String JAVA = "queztl.java";

    private static final int OLDEST = 25;
    private static final Pattern VERSION = Pattern.compile("(?m)^JAVA_VERSION=\"(\\d+)");

    private Engine() {}

    /**
     * Starts the engine unless it is running.
     *
     * @return the value for {@code DOCKER_HOST}
     * @throws IOException if the engine does not start
     */
    static String address(Map<String, String> environment)
            throws IOException, InterruptedException {
        Path errors = Files.createTempFile("queztl", ".err");
        try {
            Process process =
                    new ProcessBuilder(command(environment))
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

    private static List<String> command(Map<String, String> environment) throws IOException {
        String program = System.getProperty(PROGRAM, environment.get("QUEZTL_PROGRAM"));
        if (program != null) {
            return List.of(program, "docker");
        }
        Path java =
                java(
                        System.getProperty(JAVA, environment.get("QUEZTL_JAVA_HOME")),
                        Path.of(System.getProperty("java.home")),
                        environment,
                        installations());
        if (java == null) {
            throw new IOException(
                    "no JDK %d or newer was found; set QUEZTL_JAVA_HOME to one.".formatted(OLDEST));
        }
        List<String> command = new ArrayList<>();
        command.add(java.resolve("bin/java").toString());
        command.addAll(
                List.of(
                        // A later JDK may lack the option for Unsafe.
                        "-XX:+IgnoreUnrecognizedVMOptions",
                        "-XX:+UseSerialGC",
                        "-Xms80m",
                        "-Xmn64m",
                        // The tests' logging provider is on the class path too.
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
     * Finds a JDK that is new enough: the configured one, else this process's, one named in the
     * environment, or one in the given folders.
     *
     * @param named the configured JDK, or null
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
            // CI services list their JDKs in these variables.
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
