package io.queztl.store.vm;

import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import java.io.IOException;
import java.io.OutputStream;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Reads what a VM in the background prints, from some place on. */
public final class LogReader implements AutoCloseable {
    private static final int BUFFER = 1 << 16;

    private final RandomAccessFile file;
    private final long first;
    private final Running running;

    private interface Running {
        boolean now() throws IOException;
    }

    /** Who follows a VM, and may have enough. */
    @FunctionalInterface
    public interface Follower {
        /** Whether there is still somebody who reads. */
        boolean reads() throws IOException;
    }

    private LogReader(Path log, Running running) throws IOException {
        this.running = running;
        first = CappedLog.start(log);
        file = new RandomAccessFile(log.toFile(), "r");
        file.seek(first);
    }

    /**
     * That of a VM that runs or has ended.
     *
     * @param vm its name, or the id of one that is kept
     * @return null if there is none
     */
    public static @Nullable LogReader of(String vm, Home home) throws IOException {
        StoredVm kept = VmStore.of(home).find(vm);
        List<String> names = RuntimeFolder.of(home).names();
        // One that ends with its process may have the name of one that does not run.
        if (kept != null && (kept.running() || !names.contains(vm))) {
            return Files.exists(kept.log()) ? new LogReader(kept.log(), kept::running) : null;
        }
        Path log = RuntimeFolder.NAME.matcher(vm).matches() ? TransientLogs.file(home, vm) : null;
        return log == null || !Files.exists(log)
                ? null
                : new LogReader(log, () -> RuntimeFolder.of(home).names().contains(vm));
    }

    /** How much of the beginning is no longer kept, in bytes. */
    public long gone() {
        return first;
    }

    /** Whether more may come. */
    public boolean running() throws IOException {
        return running.now();
    }

    /** Leaves out all but so many lines at the end. */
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
                // One at the very end ends the last line, and begins none.
                if (buffer[i] == '\n' && at + i + 1 < length && --left == 0) {
                    file.seek(at + i + 1);
                    return;
                }
            }
        }
        file.seek(left == 0 ? length : first);
    }

    /** Leaves out all but so many bytes at the end. */
    public void tailBytes(long bytes) throws IOException {
        file.seek(Math.max(first, file.length() - bytes));
    }

    /** Reads what there is; -1 if there is nothing more yet. */
    public int read(byte[] buffer) throws IOException {
        return file.read(buffer);
    }

    /** Copies all that there is by now. */
    public void copy(OutputStream out) throws IOException {
        byte[] buffer = new byte[BUFFER];
        int n;
        while ((n = file.read(buffer)) > 0) {
            out.write(buffer, 0, n);
        }
        out.flush();
    }

    /**
     * Copies all that there is, and then what comes until the VM has ended.
     *
     * @param pollMillis how often to look
     * @param follower asked before each wait
     * @return false if that one has left before
     */
    public boolean follow(OutputStream out, int pollMillis, Follower follower)
            throws IOException, InterruptedException {
        while (true) {
            // Asked before the file is read: a VM's last words come before its end.
            boolean running = running();
            copy(out);
            if (!running) {
                return true;
            }
            if (!follower.reads()) {
                return false;
            }
            Thread.sleep(pollMillis);
        }
    }

    @Override
    public void close() throws IOException {
        file.close();
    }
}
