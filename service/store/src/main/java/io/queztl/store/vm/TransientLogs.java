package io.queztl.store.vm;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/** The logs of detached VMs that are not stored: {@code logs/NAME.log} in the cache folder. */
public final class TransientLogs {
    private static final String SUFFIX = ".log";
    private static final long RETENTION_DAYS = 30;

    private TransientLogs() {}

    /** Returns the log of the VM that has this name, or had it last. */
    public static Path file(Home home, String name) {
        return folder(home).resolve(name + SUFFIX);
    }

    /** Deletes expired logs, and creates an empty one for a VM whose name is not known yet. */
    public static Path create(Home home) throws IOException {
        Path folder = folder(home);
        List<String> running = RuntimeFolder.of(home).names();
        long oldest = System.currentTimeMillis() - TimeUnit.DAYS.toMillis(RETENTION_DAYS);
        try (DirectoryStream<Path> files = Files.newDirectoryStream(folder)) {
            for (Path file : files) {
                String name =
                        String.valueOf(file.getFileName()).replaceFirst("\\.log(\\.marks)?$", "");
                if (!running.contains(name) && file.toFile().lastModified() < oldest) {
                    Files.deleteIfExists(file);
                }
            }
        }
        return Files.createTempFile(folder, ".", SUFFIX);
    }

    /** Returns the logs of all VMs that have a name. */
    public static List<Path> all(Home home) throws IOException {
        try (Stream<Path> files = Files.list(folder(home))) {
            return files.filter(file -> String.valueOf(file.getFileName()).matches("[^.].*\\.log"))
                    .toList();
        }
    }

    private static Path folder(Home home) {
        return CacheFolder.of(home).folder("logs");
    }
}
