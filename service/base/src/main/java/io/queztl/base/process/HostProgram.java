package io.queztl.base.process;

import io.queztl.base.files.Home;
import io.queztl.linux.Log;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Finds programs on the host. */
public final class HostProgram {
    private HostProgram() {}

    /** Searches the {@code PATH} of an environment; returns null if the program is not found. */
    public static @Nullable Path find(String name, Home home) {
        String folders = home.environment().getOrDefault("PATH", "/usr/bin:/bin");
        for (String folder : folders.split(File.pathSeparator)) {
            Path file = Path.of(folder, name);
            if (!folder.isEmpty() && Files.isExecutable(file)) {
                return file;
            }
        }
        return null;
    }

    /** Prepares a process that is looked up in, and runs with, the environment of a node. */
    public static ProcessBuilder builder(List<String> command, Home home) {
        List<String> line = new ArrayList<>(command);
        // ProcessBuilder would search the PATH of this process.
        Path program = command.getFirst().contains("/") ? null : find(command.getFirst(), home);
        if (program != null) {
            line.set(0, program.toAbsolutePath().toString());
        }
        ProcessBuilder builder = new ProcessBuilder(line);
        // Entries that stay untouched keep their bytes, even if the locale cannot decode them.
        if (!builder.environment().equals(home.environment())) {
            builder.environment().clear();
            builder.environment().putAll(home.environment());
        }
        if (Log.isDebug()) {
            builder.environment().put(ProcessLog.DEBUG, "1");
        }
        return builder;
    }
}
