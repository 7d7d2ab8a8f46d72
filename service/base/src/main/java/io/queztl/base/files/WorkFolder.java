package io.queztl.base.files;

import io.queztl.linux.AccessRules;
import io.queztl.linux.DurableFiles;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.channels.FileChannel;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Temporary folders for work in progress. Each has a lock file next to it, held as long as the
 * creating process lives. Creating a folder deletes those whose lock is free. {@link
 * FileTrees#deleteQuietly} removes a folder and releases its lock.
 */
public final class WorkFolder {
    private static final String LOCK = ".lock";

    /** Folders without a lock come from earlier versions, which used them for minutes at most. */
    private static final Duration OLD = Duration.ofDays(1);

    /**
     * The locks of this process. A record lock is released when its process closes any descriptor
     * of the file, so these files are never opened a second time.
     */
    private static final Map<Path, FileChannel> HELD = new ConcurrentHashMap<>();

    /**
     * The real paths of the folders whose guard a thread holds or waits for. Each folder has its
     * own turn, so that a file system that hangs blocks no other.
     */
    private static final Set<Path> BUSY = new HashSet<>(); // guarded by itself

    private WorkFolder() {}

    /** Creates an empty folder, named {@code prefix} plus a random suffix, for this process. */
    public static Path make(Path where, String prefix) throws IOException {
        Path parent = where.toAbsolutePath().normalize();
        try (Guard _ = new Guard(parent)) {
            sweep(parent, prefix);
            Path folder = Files.createTempDirectory(parent, prefix);
            FileChannel channel = lock(lockOf(folder));
            if (channel != null) {
                HELD.put(folder, channel);
            }
            return folder;
        }
    }

    /**
     * Deletes a folder that other processes may look up. It is renamed first, so that they never
     * find it half deleted. This works on a full disk, too.
     *
     * @param prefix the prefix of its temporary name
     */
    public static void discard(Path folder, String prefix) throws IOException {
        Path parent = folder.toAbsolutePath().resolveSibling(".").normalize();
        Path gone = parent.resolve(prefix + UUID.randomUUID());
        // A fresh time keeps other processes from sweeping it.
        if (!Files.isSymbolicLink(folder)) {
            Files.setLastModifiedTime(folder, FileTime.from(Instant.now()));
        }
        DurableFiles.move(folder, gone);
        FileTrees.deleteQuietly(gone);
        try {
            clean(parent, prefix);
        } catch (IOException e) {
            // Leftovers of other processes waste space, but are harmless.
        }
    }

    /** Lets this process go on using its folders once it is confined. */
    public static void allowHeld(AccessRules rules) {
        for (Path folder : HELD.keySet()) {
            rules.allowName(AccessRules.NEW | AccessRules.OWN, folder, "")
                    .allowName(AccessRules.DELETE, folder, LOCK);
        }
    }

    /** Lets a confined process {@link #make} folders. */
    public static void allowNew(AccessRules rules, Path where, String prefix) {
        rules.allow(AccessRules.LIST, where)
                .allow(AccessRules.WRITE, where, LOCK)
                .allow(AccessRules.NEW, where, prefix + "*");
    }

    /** Deletes the folders of processes that have exited. */
    public static void clean(Path where, String prefix) throws IOException {
        Path parent = where.toAbsolutePath().normalize();
        if (!Files.isDirectory(parent)) {
            return;
        }
        try (Guard _ = new Guard(parent)) {
            sweep(parent, prefix);
        }
    }

    /** Returns the folders of processes that have exited. */
    public static List<Path> abandoned(Path where, String prefix) throws IOException {
        Path parent = where.toAbsolutePath().normalize();
        List<Path> found = new ArrayList<>();
        if (!Files.isDirectory(parent)) {
            return found;
        }
        try (Guard _ = new Guard(parent);
                DirectoryStream<Path> folders = Files.newDirectoryStream(parent, prefix + "*")) {
            for (Path folder : folders) {
                if (!HELD.containsKey(folder) && Files.exists(lockOf(folder))) {
                    try (FileChannel free = lock(lockOf(folder))) {
                        if (free != null) {
                            found.add(folder);
                        }
                    }
                }
            }
        }
        return found;
    }

    /** Keeps other threads and processes from creating or deleting folders in a folder. */
    private static final class Guard implements AutoCloseable {
        private final Path parent;
        private @Nullable FileChannel channel;

        Guard(Path folder) throws IOException {
            parent = folder.toRealPath();
            synchronized (BUSY) {
                try {
                    while (!BUSY.add(parent)) {
                        BUSY.wait();
                    }
                } catch (InterruptedException e) {
                    Thread.currentThread().interrupt();
                    throw new InterruptedIOException("interrupted while waiting for " + folder);
                }
            }
            boolean done = false;
            try {
                channel =
                        FileChannel.open(
                                folder.resolve(LOCK),
                                StandardOpenOption.CREATE,
                                StandardOpenOption.WRITE);
                channel.lock();
                done = true;
            } finally {
                if (!done) {
                    close();
                }
            }
        }

        @Override
        public void close() throws IOException {
            try {
                if (channel != null) {
                    channel.close();
                }
            } finally {
                synchronized (BUSY) {
                    BUSY.remove(parent);
                    BUSY.notifyAll();
                }
            }
        }
    }

    private static Path lockOf(Path folder) {
        return folder.resolveSibling(folder.getFileName() + LOCK);
    }

    /** Locks a file; returns null if another process holds it or the file system has no locks. */
    private static @Nullable FileChannel lock(Path file) throws IOException {
        FileChannel channel =
                FileChannel.open(file, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
        try {
            if (channel.tryLock() != null) {
                return channel;
            }
        } catch (IOException e) {
            // On a file system without locks, leftovers are never deleted.
        }
        channel.close();
        return null;
    }

    /** The caller has the {@link Guard}. */
    private static void sweep(Path parent, String prefix) throws IOException {
        List<Path> all;
        try (var files = Files.list(parent)) {
            all = files.filter(f -> f.getFileName().toString().startsWith(prefix)).toList();
        }
        for (Path file : all) {
            String name = file.getFileName().toString();
            if (name.endsWith(LOCK)) {
                Path folder = file.resolveSibling(name.substring(0, name.length() - LOCK.length()));
                FileChannel channel;
                try {
                    channel = HELD.containsKey(folder) ? null : lock(file);
                } catch (AccessDeniedException e) {
                    continue; // this process is confined
                }
                if (channel != null) {
                    FileTrees.deleteQuietly(folder);
                    Files.deleteIfExists(file);
                    channel.close();
                }
            } else if (!all.contains(lockOf(file)) && isOld(file)) {
                FileTrees.deleteQuietly(file);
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

    /** Releases the lock of a folder. If it could not be deleted, the next sweep finds its lock. */
    static void ended(Path folder) {
        FileChannel channel = HELD.get(folder);
        if (channel == null) {
            return;
        }
        try (channel) {
            if (!Files.exists(folder, LinkOption.NOFOLLOW_LINKS)) {
                Files.deleteIfExists(lockOf(folder));
            }
        } catch (IOException e) {
            // The next sweep deletes it.
        }
        HELD.remove(folder); // only now may a sweep open the file
    }
}
