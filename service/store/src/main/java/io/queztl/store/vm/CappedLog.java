package io.queztl.store.vm;

import io.queztl.linux.HostFile;
import io.queztl.linux.LinuxException;
import io.queztl.linux.Log;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;

/**
 * Limits the disk space of a background VM's log, which may grow for months. All but the end
 * becomes a hole, so that file positions stay valid for the writer and for readers.
 */
public final class CappedLog {
    /** How much is retained; the log grows beyond this between two checks. */
    private static final long RETAINED_BYTES = 64 << 20;

    private static final long CHECK_SECONDS = 10;

    /** Holes are punched in multiples of this, whatever the file system's block size. */
    private static final long BLOCK_BYTES = 1 << 20;

    private static final List<Thread> WATCHERS = new CopyOnWriteArrayList<>();

    private final HostFile file;
    private final long retained;
    private long gone;

    /**
     * @param retained how many bytes at the end are retained at least
     */
    CappedLog(HostFile file, long retained) {
        this.file = file;
        this.retained = retained;
    }

    /** Closes all logs that this process caps. */
    public static void stopWatching() {
        WATCHERS.forEach(Thread::interrupt);
    }

    /**
     * Caps a file and its {@link LogMarks} for as long as this process lives, or until {@link
     * #stopWatching}.
     */
    public static void watch(Path log) {
        Thread watcher =
                Thread.ofPlatform()
                        .daemon()
                        .name("queztl-log")
                        .start(() -> {
                            try (HostFile file = HostFile.open(log.toString(), false)) {
                                CappedLog capped = new CappedLog(file, RETAINED_BYTES);
                                do {
                                    TimeUnit.SECONDS.sleep(CHECK_SECONDS);
                                    shortenMarks(log);
                                } while (capped.shorten());
                                warnUncapped(log);
                            } catch (LinuxException e) {
                                // A log that cannot be capped is no reason to end a VM.
                            } catch (InterruptedException e) {
                                Thread.currentThread().interrupt();
                            }
                        });
        WATCHERS.add(watcher);
    }

    private static void warnUncapped(Path log) {
        Log.warn(
                CappedLog.class,
                ("cannot limit the size of %s: its file system does not support holes;"
                                + " truncate the file when it gets too large")
                        .formatted(log));
    }

    private static void shortenMarks(Path log) {
        Path marks = LogMarks.file(log);
        if (marks.toFile().length() > RETAINED_BYTES) {
            try (HostFile file = HostFile.open(marks.toString(), false)) {
                boolean _ = new CappedLog(file, RETAINED_BYTES).shorten();
            }
        }
    }

    /**
     * Frees the space of the old output.
     *
     * @return false if the file system cannot punch holes, or does not report them, so that readers
     *     would get the discarded output as zeros
     */
    boolean shorten() {
        long end = (file.length() - retained) / BLOCK_BYTES * BLOCK_BYTES;
        if (end <= gone) {
            return true;
        }
        boolean done =
                file.allocate(HostFile.PUNCH_HOLE, 0, BLOCK_BYTES)
                        && file.reportsHoles()
                        && file.allocate(HostFile.PUNCH_HOLE, gone, end - gone);
        gone = end;
        return done;
    }

    /** Returns the position of the first complete line that is retained; 0 if there is no hole. */
    public static long start(Path log) throws IOException {
        long data;
        try (HostFile file = HostFile.open(log.toString(), true)) {
            data = file.nextData(0);
        } catch (LinuxException e) {
            throw new IOException(e.getMessage(), e);
        }
        if (data <= 0) {
            return 0;
        }
        try (RandomAccessFile file = new RandomAccessFile(log.toFile(), "r")) {
            file.seek(data);
            byte[] bytes = new byte[1 << 16];
            int n = file.read(bytes);
            for (int i = 0; i < n; i++) {
                if (bytes[i] == '\n') {
                    return data + i + 1;
                }
            }
        }
        return data;
    }
}
