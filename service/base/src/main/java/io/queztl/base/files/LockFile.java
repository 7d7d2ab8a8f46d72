package io.queztl.base.files;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A shared or exclusive lock on a file, between threads and between processes. It ends with its
 * process. A POSIX record lock also ends when its process closes any descriptor of the file, so
 * each file is opened once and its holders are counted.
 */
public final class LockFile implements AutoCloseable {
    private static final int POLL_MILLIS = 20;
    private static final Map<Path, Held> HELD = new HashMap<>();

    private record Held(FileChannel channel, boolean shared, int holders) {}

    private final Path file;
    private boolean closed;

    private LockFile(Path file) {
        this.file = file;
    }

    /** Waits for a lock that others may hold at the same time. Creates the file if needed. */
    public static LockFile shared(Path file) throws IOException {
        return await(file, true);
    }

    /** Waits for a lock that excludes all others. It is not reentrant. */
    public static LockFile exclusive(Path file) throws IOException {
        return await(file, false);
    }

    /** An exclusive lock; null if another thread or process holds the file. */
    public static @Nullable LockFile tryExclusive(Path file) throws IOException {
        return attempt(file, false);
    }

    private static LockFile await(Path file, boolean shared) throws IOException {
        while (true) {
            LockFile lock = attempt(file, shared);
            if (lock != null) {
                return lock;
            }
            try {
                Thread.sleep(POLL_MILLIS);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new InterruptedIOException("interrupted while waiting for " + file);
            }
        }
    }

    private static @Nullable LockFile attempt(Path path, boolean shared) throws IOException {
        Path file = path.toAbsolutePath().normalize();
        synchronized (HELD) {
            Held held = HELD.get(file);
            if (held != null && !(shared && held.shared)) {
                return null;
            }
            FileChannel channel = held == null ? open(file, shared) : held.channel;
            if (channel == null) {
                return null;
            }
            HELD.put(file, new Held(channel, shared, held == null ? 1 : held.holders + 1));
            return new LockFile(file);
        }
    }

    private static @Nullable FileChannel open(Path file, boolean shared) throws IOException {
        FileChannel channel =
                FileChannel.open(
                        file,
                        StandardOpenOption.CREATE,
                        StandardOpenOption.READ,
                        StandardOpenOption.WRITE);
        boolean locked = false;
        try {
            locked = channel.tryLock(0, Long.MAX_VALUE, shared) != null;
            return locked ? channel : null;
        } finally {
            if (!locked) {
                channel.close();
            }
        }
    }

    @Override
    public void close() {
        synchronized (HELD) {
            Held held = closed ? null : HELD.remove(file);
            closed = true;
            if (held == null) {
                return;
            }
            if (held.holders > 1) {
                HELD.put(file, new Held(held.channel, held.shared, held.holders - 1));
                return;
            }
            try {
                held.channel.close();
            } catch (IOException e) {
                // The descriptor is closed nevertheless, and the lock with it.
            }
        }
    }
}
