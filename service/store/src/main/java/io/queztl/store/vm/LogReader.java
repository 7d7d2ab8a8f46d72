package io.queztl.store.vm;

import io.queztl.api.LogMark;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Reads the log of a background VM. */
public final class LogReader implements AutoCloseable {
    private static final int BUFFER = 1 << 16;

    private final RandomAccessFile file;
    private final Path log;
    private final long first;
    private final Running running;
    private final @Nullable RunWatch watch;

    private @Nullable LogMarks marks;

    private interface Running {
        boolean now() throws IOException;
    }

    private LogReader(Path log, Running running, @Nullable RunWatch watch) throws IOException {
        this.log = log;
        this.watch = watch;
        this.running = running;
        first = CappedLog.start(log);
        file = new RandomAccessFile(log.toFile(), "r");
        file.seek(first);
    }

    /**
     * Opens the log of a VM, running or not.
     *
     * @param vm its name, or the id of a persistent VM
     * @return null if it has no log
     */
    public static @Nullable LogReader of(String vm, Home home) throws IOException {
        StoredVm stored = VmStore.of(home).find(vm);
        List<String> names = RuntimeFolder.of(home).names();
        // A transient VM may have the name of a stopped one.
        if (stored != null && (stored.running() || !names.contains(vm))) {
            RunWatch watch = new RunWatch(stored);
            watch.running();
            return Files.exists(stored.log())
                    ? new LogReader(stored.log(), watch::running, watch)
                    : null;
        }
        Path log = RuntimeFolder.NAME.matcher(vm).matches() ? TransientLogs.file(home, vm) : null;
        return log == null || !Files.exists(log)
                ? null
                : new LogReader(log, () -> RuntimeFolder.of(home).names().contains(vm), null);
    }

    /** Returns how many bytes at the start have been discarded. */
    public long discarded() {
        return first;
    }

    /** Returns whether the VM may still write more. */
    public boolean running() throws IOException {
        return running.now();
    }

    /**
     * Refuses a log that continues on another node; for use once the VM is not {@link #running}.
     *
     * @throws CommandException if the VM has migrated
     */
    public void requireComplete() {
        if (watch != null) {
            watch.requireNotLeft();
        }
    }

    /** Skips all but the last lines. */
    public void tail(long lines) throws IOException {
        long length = file.length();
        long left = lines;
        byte[] buffer = new byte[BUFFER];
        for (long at = length; at > first && left > 0; ) {
            int n = (int) Math.min(buffer.length, at - first);
            at -= n;
            file.seek(at);
            file.readFully(buffer, 0, n);
            for (int i = n - 1; i >= 0; i--) {
                // A final newline ends the last line, and starts no new one.
                if (buffer[i] == '\n' && at + i + 1 < length && --left == 0) {
                    file.seek(at + i + 1);
                    return;
                }
            }
        }
        file.seek(left == 0 ? length : first);
    }

    /** Skips all but the last bytes. */
    public void tailBytes(long bytes) throws IOException {
        file.seek(Math.max(first, file.length() - bytes));
    }

    /** Returns the offset of the next byte. */
    public long position() throws IOException {
        return file.getFilePointer();
    }

    /** Continues at an offset, or after the discarded bytes if it is among them. */
    public void seek(long offset) throws IOException {
        file.seek(Math.max(first, offset));
    }

    /** Reads the available bytes; -1 if there are none yet. */
    public int read(byte[] buffer) throws IOException {
        return file.read(buffer);
    }

    /**
     * Returns the marks of bytes that have been read: the one that applies at {@code start}, if
     * there is one, and those that follow before {@code end}, but no more than {@code most}.
     */
    public List<LogMark> marks(long start, long end, int most) throws IOException {
        if (marks == null) {
            marks = LogMarks.open(log);
        }
        return marks == null ? List.of() : marks.within(start, end, most);
    }

    @Override
    public void close() throws IOException {
        try (LogMarks _ = marks) {
            file.close();
        }
    }
}
