package io.queztl.guests.debian;

import io.queztl.base.files.Home;
import io.queztl.base.process.HostProgram;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Whether this host can build Debian, whose packages set themselves up with x86-64 programs. */
public final class DebianHost {
    /** The subordinate ids that a Debian system needs. */
    private static final long IDS = 65_536;

    private static final int LIMIT_SECONDS = 10;

    static final String APPARMOR_ADVICE =
            "AppArmor restricts user namespaces, so mmdebstrap must be the installed package, with uidmap; or build it as root";

    private DebianHost() {}

    /**
     * Checks what an ordinary user needs to build in a user namespace, and creates one.
     *
     * @param etc the folder of {@code subuid} and {@code subgid}
     * @param user the user's name and number
     * @return the problem and its remedy, or null if there is none
     */
    public static @Nullable String namespaceProblem(Home home, Path etc, List<String> user)
            throws IOException, InterruptedException {
        for (String program : List.of("newuidmap", "newgidmap")) {
            if (HostProgram.find(program, home) == null) {
                return program + " is missing; install the package uidmap, or build it as root";
            }
        }
        for (Path file : List.of(etc.resolve("subuid"), etc.resolve("subgid"))) {
            if (!hasRange(file, user)) {
                return "%s has no range of %d ids for %s; add one with usermod, or build it as root"
                        .formatted(file, IDS, user.getFirst());
            }
        }
        if (HostProgram.find("unshare", home) == null) {
            return "user namespaces were not checked, since unshare is missing; install util-linux";
        }
        // Some kernels create a user namespace, but grant no capabilities in it.
        Process probe =
                HostProgram.builder(List.of("unshare", "--map-root-user", "--mount", "true"), home)
                        .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                        .redirectError(ProcessBuilder.Redirect.DISCARD)
                        .start();
        try {
            return probe.waitFor(LIMIT_SECONDS, TimeUnit.SECONDS) && probe.exitValue() == 0
                    ? null
                    : restrictsNamespaces()
                            ? APPARMOR_ADVICE
                            : "'unshare --map-root-user --mount true' fails; allow user namespaces, or build it as root";
        } finally {
            probe.destroyForcibly();
        }
    }

    /**
     * Whether only programs with an AppArmor profile may use user namespaces, as on Ubuntu 24.04.
     */
    static boolean restrictsNamespaces() {
        try {
            return Files.readAllLines(
                            Path.of("/proc/sys/kernel/apparmor_restrict_unprivileged_userns"))
                    .contains("1");
        } catch (IOException e) {
            return false;
        }
    }

    /** Each line has a user, the first id and their number (subuid(5)). */
    private static boolean hasRange(Path file, List<String> user) throws IOException {
        return Files.isReadable(file)
                && Files.readAllLines(file, StandardCharsets.ISO_8859_1).stream()
                        .filter(line -> line.matches("[^:]+:[0-9]+:[0-9]{1,18}"))
                        .map(line -> line.split(":"))
                        .anyMatch(fields ->
                                user.contains(fields[0]) && Long.parseLong(fields[2]) >= IDS);
    }

    /** Returns why this host cannot run those programs, or null if it can. */
    public static @Nullable String problem() {
        return problem(System.getProperty("os.arch", ""), Path.of("/proc/sys/fs/binfmt_misc"));
    }

    static @Nullable String problem(String architecture, Path binaryFormats) {
        return List.of("amd64", "x86_64").contains(architecture) || hasEmulator(binaryFormats)
                ? null
                : "its packages run x86-64 programs, and this host is %s; install qemu-user-static"
                        .formatted(architecture);
    }

    private static boolean hasEmulator(Path binaryFormats) {
        try (Stream<Path> entries = Files.list(binaryFormats)) {
            return entries.anyMatch(
                    entry -> entry.getFileName().toString().matches("(?i).*(x86_64|rosetta).*"));
        } catch (IOException e) {
            return false; // binfmt_misc is not mounted
        }
    }
}
