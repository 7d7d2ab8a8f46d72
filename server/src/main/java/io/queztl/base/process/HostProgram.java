package io.queztl.base.process;

import io.queztl.base.files.Home;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** Programs of this host. */
public final class HostProgram {
    private HostProgram() {}

    /** Where one is by the {@code PATH} of an environment; null if there is none. */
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
}
