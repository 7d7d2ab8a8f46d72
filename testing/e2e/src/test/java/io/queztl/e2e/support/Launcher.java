package io.queztl.e2e.support;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The script {@code queztl} of the checkout or of a package. Tests start the product with it, so
 * that they have the module path, AOT cache and system call filter that users have.
 *
 * @param aot the value of {@code QUEZTL_AOT}: tests that have a cache folder of their own still
 *     share one AOT cache
 */
public record Launcher(Path script, String aot) {
    /** The checkout. */
    public static final Path ROOT = Path.of("../..").toAbsolutePath().normalize();

    /** The launcher of an installed package, which replaces the checkout's; or null. */
    static final @Nullable String INSTALLED = System.getProperty("queztl.test.launcher");

    private static final int TRAINING_MINUTES = 10;

    /**
     * The launcher of the checkout, with an AOT cache unless {@code QUEZTL_AOT=off} is set. The
     * system property {@code queztl.test.launcher} replaces it by that of an installed package.
     */
    static Launcher ofCheckout() {
        Path script = ROOT.resolve(INSTALLED == null ? "queztl" : INSTALLED);
        if ("off".equals(System.getenv("QUEZTL_AOT"))) {
            return new Launcher(script, "off");
        }
        Path cache = ROOT.resolve("target/test-aot" + (INSTALLED == null ? "" : "-installed"));
        Launcher launcher = new Launcher(script, cache.toString());
        try {
            launcher.train(cache);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException(e);
        }
        return launcher;
    }

    /** Unpacks the archive of {@code ./dev package} in a folder. */
    public static Launcher ofPackage(Path folder) throws IOException, InterruptedException {
        Files.createDirectories(folder);
        Tool.run(
                "tar",
                "-C",
                folder.toString(),
                "--strip-components=1",
                "-xf",
                archive().toString());
        return new Launcher(folder.resolve("queztl"), "off");
    }

    /** Builds the archive once for all tests of a run; {@code ./dev test} deletes it first. */
    private static Path archive() throws IOException, InterruptedException {
        Path archive = ROOT.resolve("target/test-package.tar.gz");
        Path lock = archive.resolveSibling("test-package.lock");
        try (FileChannel channel =
                FileChannel.open(lock, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
            channel.lock();
            if (!Files.exists(archive)) {
                String printed =
                        Tool.run(ROOT.resolve("scripts/package.sh").toString(), "--archive");
                Files.move(Path.of(printed.lines().toList().getLast()), archive);
            }
        }
        return archive;
    }

    /** The command line, with further options for the JVM. */
    public List<String> command(List<String> javaOptions, String... arguments) {
        List<String> line = new ArrayList<>(List.of("/usr/bin/env", "QUEZTL_AOT=" + aot));
        if (!javaOptions.isEmpty()) {
            line.add("QUEZTL_JAVA_OPTIONS=" + String.join(" ", javaOptions));
        }
        line.add(script.toString());
        line.addAll(List.of(arguments));
        return line;
    }

    /** Has the cache made by a first run, once for all test JVMs of a build. */
    private void train(Path cache) throws IOException, InterruptedException {
        Files.createDirectories(cache);
        Path lock = cache.resolveSibling("test-aot.lock");
        try (FileChannel channel =
                FileChannel.open(lock, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
            channel.lock();
            // Builds first if a source has changed.
            Tool.run(new ProcessBuilder(command(List.of(), "--version")));
            if (isTrained(cache)) {
                return;
            }
            Tool.run(new ProcessBuilder(command(List.of(), "run", "--exec", "true")));
            long deadline = System.nanoTime() + TimeUnit.MINUTES.toNanos(TRAINING_MINUTES);
            while (!isTrained(cache)) {
                assertThat(deadline - System.nanoTime())
                        .as("the first run makes an AOT cache in %s", cache)
                        .isPositive();
                Thread.sleep(200);
            }
        }
    }

    /** Whether there is a cache of this build; deletes those of earlier ones. */
    private static boolean isTrained(Path cache) throws IOException {
        long built = Files.getLastModifiedTime(ROOT.resolve("target/dist/.checksum")).toMillis();
        boolean trained = false;
        try (Stream<Path> files = Files.list(cache)) {
            for (Path file : files.filter(each -> each.toString().endsWith(".aot")).toList()) {
                if (Files.getLastModifiedTime(file).toMillis() > built) {
                    trained = true;
                } else {
                    Files.delete(file);
                }
            }
        }
        return trained;
    }
}
