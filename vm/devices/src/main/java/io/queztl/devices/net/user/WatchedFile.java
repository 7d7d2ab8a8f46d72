package io.queztl.devices.net.user;

import io.queztl.linux.Log;
import io.queztl.linux.Reasons;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileTime;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A text file of the host that is read again when it has changed or was replaced. While it cannot
 * be read, its last content stays in use. Not thread-safe.
 */
final class WatchedFile {
    private static final int MAX_BYTES = 1 << 20;

    /** A replacement can have the same time: all files in Nix's store do. */
    private record Version(@Nullable Object key, FileTime modified, long bytes) {}

    private final Path path;
    private final long intervalNanos;
    private long nextCheck = System.nanoTime();
    private @Nullable Version version;
    private boolean wasRead;
    private boolean warned;

    /**
     * @param intervalNanos the least time between two checks
     */
    WatchedFile(Path path, long intervalNanos) {
        this.path = path;
        this.intervalNanos = intervalNanos;
    }

    /** Passes the file's lines to the reader if they may be new. */
    void whenChanged(Consumer<List<String>> reader) {
        long now = System.nanoTime();
        if (now - nextCheck < 0) {
            return;
        }
        nextCheck = now + intervalNanos;
        try {
            BasicFileAttributes found = Files.readAttributes(path, BasicFileAttributes.class);
            Version present = new Version(found.fileKey(), found.lastModifiedTime(), found.size());
            if (!present.equals(version)) {
                List<String> lines = read(found);
                version = present;
                wasRead = true;
                reader.accept(lines);
            }
            warned = false;
        } catch (IOException e) {
            // A host need not have the file at all.
            if (!warned && (wasRead || !(e instanceof NoSuchFileException))) {
                warned = true;
                warn(e);
            }
        }
    }

    private List<String> read(BasicFileAttributes found) throws IOException {
        if (!found.isRegularFile()) {
            return List.of(); // such as a link to /dev/null
        }
        if (found.size() > MAX_BYTES) {
            throw new IOException("it is larger than %d MiB".formatted(MAX_BYTES >> 20));
        }
        try (InputStream in = Files.newInputStream(path)) {
            return new String(in.readNBytes(MAX_BYTES), StandardCharsets.ISO_8859_1)
                    .lines()
                    .toList();
        }
    }

    private void warn(IOException e) {
        String effect = wasRead ? "uses its last content" : "works without it";
        Log.warn(
                WatchedFile.class,
                "cannot read the host's %s: %s; the VM's DNS server %s until it is readable"
                        .formatted(path, Reasons.of(e), effect));
    }

    /** Has it read again at the next check, changed or not. */
    void again() {
        version = null;
    }
}
