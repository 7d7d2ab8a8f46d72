package io.queztl.e2e.support;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * The release from which users upgrade, built from this checkout's history into {@code target}. The
 * system property {@code queztl.test.previous} names a checkout of it instead.
 */
public final class PreviousRelease {
    private static final String COMMIT = "fcc9cb32";

    private PreviousRelease() {}

    /** Returns its built checkout. The first call takes minutes. */
    public static Path checkout() throws IOException, InterruptedException {
        Path checkout =
                Launcher.ROOT.resolve(
                        System.getProperty("queztl.test.previous", "target/release-" + COMMIT));
        Files.createDirectories(checkout.resolve("target"));
        // Two test JVMs may need it at once.
        Tool.run(
                "flock",
                checkout + "/target/checkout.lock",
                "bash",
                "-eo",
                "pipefail",
                "-c",
                """
                [ -e "$2/target/dist" ] || git -C "$0" archive "$1" | tar -C "$2" -x
                "$2/scripts/build.sh" --if-needed
                """,
                Launcher.ROOT.toString(),
                COMMIT,
                checkout.toString());
        return checkout;
    }

    /** Returns what it calls itself, which depends on whether its commit has the tag. */
    public static String version() throws IOException, InterruptedException {
        return Files.readString(checkout().resolve("target/dist/.version")).strip();
    }

    /** Returns its script {@code queztl}. */
    public static Launcher launcher() throws IOException, InterruptedException {
        return new Launcher(checkout().resolve("queztl"), "off");
    }
}
