package io.queztl.base.files;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Reasons;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;

/** The user's cache folder: {@code $XDG_CACHE_HOME/queztl}, or {@code ~/.cache/queztl}. */
public final class CacheFolder {
    /** File locks are per process, so its threads exclude each other with these. */
    private static final Map<Path, ReentrantLock> THREADS = new ConcurrentHashMap<>();

    private static final String WAITING =
            "waiting for another queztl process that is preparing the same files";

    private final Path root;
    private final Home home;

    /** A cache at {@code root}, which need not exist yet, with an empty environment. */
    public CacheFolder(Path root) {
        this(root, new Home(Map.of()));
    }

    private CacheFolder(Path root, Home home) {
        this.root = root;
        this.home = home;
    }

    /** Returns the cache folder of a node. */
    public static CacheFolder of(Home home) {
        String xdg = home.environment().getOrDefault("XDG_CACHE_HOME", "");
        // The specification says that a relative path is to be ignored.
        if (xdg.startsWith("/")) {
            return new CacheFolder(Path.of(xdg, "queztl"), home);
        }
        return new CacheFolder(userHome(home).resolve(".cache/queztl"), home);
    }

    /**
     * The user's home folder: the environment's, or else the one that the system's list of users
     * has.
     *
     * @throws CommandException if there is none
     */
    public static Path userHome(Home home) {
        for (String folder :
                new String[] {
                    home.environment().getOrDefault("HOME", ""), System.getProperty("user.home", "")
                }) {
            if (folder.startsWith("/")) {
                return Path.of(folder);
            }
        }
        throw new CommandException(
                ErrorCode.HOST_FAILURE,
                "cannot find a home folder to store files in; set HOME, or XDG_CACHE_HOME and"
                        + " XDG_DATA_HOME.");
    }

    /** Returns the node that owns this cache; the programs that fill it run in its environment. */
    public Home home() {
        return home;
    }

    /** Returns the folder's path. */
    public Path root() {
        return root;
    }

    /**
     * Returns a folder in the cache, and creates it if needed.
     *
     * @throws CommandException if it cannot be created
     */
    public Path folder(String name) {
        Path folder = root.resolve(name);
        try {
            return Files.isDirectory(folder) ? folder : DurableFiles.createFolders(folder);
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    ("cannot create the cache folder %s (%s); set XDG_CACHE_HOME to a writable"
                                    + " folder.")
                            .formatted(folder, Reasons.of(e)),
                    e);
        }
    }

    /** An action that runs under a lock. */
    @FunctionalInterface
    public interface Work<T> {
        /** Returns the result of {@link #locked}. */
        T run() throws IOException;
    }

    /**
     * Runs {@code work} under a named lock, which excludes this user's other threads and processes.
     */
    public <T> T locked(String name, Work<T> work) throws IOException {
        return locked(name, line -> {}, work);
    }

    /**
     * Runs {@code work} under a named lock.
     *
     * @param progress notified if the lock is busy
     */
    public <T> T locked(String name, Consumer<String> progress, Work<T> work) throws IOException {
        Path file = folder("").resolve(name + ".lock");
        ReentrantLock threads = THREADS.computeIfAbsent(file, _ -> new ReentrantLock());
        if (!threads.tryLock()) {
            progress.accept(WAITING);
            threads.lock();
        }
        try (FileChannel channel =
                FileChannel.open(file, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
            // Released when the channel closes.
            FileLock lock = channel.tryLock();
            if (lock == null) {
                progress.accept(WAITING);
                lock = channel.lock();
            }
            try {
                return work.run();
            } finally {
                lock.release();
            }
        } finally {
            threads.unlock();
        }
    }
}
