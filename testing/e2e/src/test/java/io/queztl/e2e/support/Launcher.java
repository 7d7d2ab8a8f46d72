package io.queztl.e2e.support;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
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

    /**
     * The launcher of the checkout, with an AOT cache unless {@code QUEZTL_AOT=off} is set. The
     * system property {@code queztl.test.launcher} replaces it by that of an installed package.
     */
    static Launcher ofCheckout() {
        if (INSTALLED != null) {
            return new Launcher(ROOT.resolve(INSTALLED), "");
        }
        if ("off".equals(System.getenv("QUEZTL_AOT"))) {
            return new Launcher(ROOT.resolve("queztl"), "off");
        }
        try {
            Tool.run(setUp("commands"));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException(e);
        }
        return new Launcher(ROOT.resolve("queztl"), ROOT.resolve("target/test-aot").toString());
    }

    /**
     * The launcher of the package, with its own AOT caches and translations. All tests share it, so
     * none may change its folder.
     */
    public static Launcher ofPackage() throws IOException, InterruptedException {
        Tool.run(setUp("package"));
        return new Launcher(ROOT.resolve("target/test-package/queztl/queztl"), "");
    }

    /** Returns the command that makes a part of what tests share, or waits until it is made. */
    static ProcessBuilder setUp(String part) {
        return new ProcessBuilder(ROOT.resolve("scripts/test-setup.sh").toString(), part);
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
}
