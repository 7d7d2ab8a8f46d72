package io.queztl.guests.debian;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Whether this host can build Debian, whose packages set themselves up with x86-64 programs. */
public final class DebianHost {
    private DebianHost() {}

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
