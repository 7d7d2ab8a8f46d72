package io.queztl.base.files;

import io.queztl.linux.DurableFiles;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Folders for work in progress. Beside each is a file, locked as long as the process that made it
 * lives; whoever makes the next one deletes those whose lock is free. {@link CacheFolder#delete}
 * ends one.
 */
public final class WorkFolder {
    private static final String LOCK = ".lock";

    /** Folders without a lock are of earlier versions, which used them for minutes at most. */
    private static final Duration OLD = Duration.ofDays(1);

    /**
     * The locks of this process. A record lock ends when its process closes any descriptor of the
     * file, so nobody here opens these again.
     */
    private static final Map<Path, FileChannel> HELD = new HashMap<>();

    private WorkFolder() {}

    /** An empty folder for this process, {@code prefix} and something random. */
    public static synchronized Path make(Path where, String prefix) throws IOException {
        Path parent = where.toAbsolutePath().normalize();
        try (FileChannel guard = guard(parent)) {
            sweep(guard, parent, prefix);
            Path folder = Files.createTempDirectory(parent, prefix);
            FileChannel channel = lock(lockOf(folder));
            if (channel != null) {
                HELD.put(folder, channel);
            }
            return folder;
        }
    }

    /**
     * Deletes a folder that others may look for. It loses its name at once: half of it must not be
     * found. That works without any room on the disk, too.
     *
     * @param prefix of its name until all of it is gone
     */
    public static void discard(Path folder, String prefix) throws IOException {
        Path parent = folder.toAbsolutePath().resolveSibling(".").normalize();
        Path gone = parent.resolve(prefix + UUID.randomUUID());
        // For the others it is not old, and so they leave it to this process.
        if (!Files.isSymbolicLink(folder)) {
            Files.setLastModifiedTime(folder, FileTime.from(Instant.now()));
        }
        DurableFiles.move(folder, gone);
        CacheFolder.delete(gone);
        try {
            clean(parent, prefix);
        } catch (IOException e) {
            // What others have left takes room, but is in nobody's way.
        }
    }

    /** Deletes what processes that are gone have left. */
    public static synchronized void clean(Path where, String prefix) throws IOException {
        Path parent = where.toAbsolutePath().normalize();
        if (!Files.isDirectory(parent)) {
            return;
        }
        try (FileChannel guard = guard(parent)) {
            sweep(guard, parent, prefix);
        }
    }

    /** Keeps other processes from making or deleting folders there, until it is closed. */
    private static FileChannel guard(Path parent) throws IOException {
        FileChannel channel =
                FileChannel.open(
                        parent.resolve(LOCK), StandardOpenOption.CREATE, StandardOpenOption.WRITE);
        boolean done = false;
        try {
            channel.lock();
            done = true;
            return channel;
        } finally {
            if (!done) {
                channel.close();
            }
        }
    }

    private static Path lockOf(Path folder) {
        return folder.resolveSibling(folder.getFileName() + LOCK);
    }

    /** The locked file, or null if another process has it, or nobody can lock there. */
    private static @Nullable FileChannel lock(Path file) throws IOException {
        FileChannel channel =
                FileChannel.open(file, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
        try {
            if (channel.tryLock() != null) {
                return channel;
            }
        } catch (IOException e) {
            // A file system without locks: what is left there stays.
        }
        channel.close();
        return null;
    }

    private static void sweep(FileChannel guard, Path parent, String prefix) throws IOException {
        if (!guard.isOpen()) {
            throw new IllegalStateException("others may be at work there");
        }
        List<Path> all;
        try (var files = Files.list(parent)) {
            all = files.filter(f -> f.getFileName().toString().startsWith(prefix)).toList();
        }
        for (Path file : all) {
            String name = file.getFileName().toString();
            if (name.endsWith(LOCK)) {
                Path folder = file.resolveSibling(name.substring(0, name.length() - LOCK.length()));
                FileChannel channel = HELD.containsKey(folder) ? null : lock(file);
                if (channel != null) {
                    CacheFolder.delete(folder);
                    Files.deleteIfExists(file);
                    channel.close();
                }
            } else if (!all.contains(lockOf(file)) && isOld(file)) {
                CacheFolder.delete(file);
            }
        }
    }

    private static boolean isOld(Path folder) throws IOException {
        FileTime changed;
        try {
            changed = Files.getLastModifiedTime(folder, LinkOption.NOFOLLOW_LINKS);
        } catch (NoSuchFileException e) {
            return false; // its owner has just deleted it
        }
        Instant limit = Instant.now().minus(OLD);
        return changed.to(TimeUnit.SECONDS) < limit.getEpochSecond();
    }

    /** The folder is deleted, or somewhere else now. */
    static synchronized void ended(Path folder) {
        FileChannel channel = HELD.remove(folder);
        if (channel == null) {
            return;
        }
        try (channel) {
            Files.deleteIfExists(lockOf(folder));
        } catch (IOException e) {
            // The next one deletes it.
        }
    }
}
