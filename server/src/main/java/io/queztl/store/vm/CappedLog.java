package io.queztl.store.vm;

import io.queztl.linux.HostFile;
import io.queztl.linux.LinuxException;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;

/**
 * The file with what a VM in the background prints, which may be a lot, for months. Only its end is
 * kept: the rest becomes a hole, so that positions stay what they are, for the VM that writes and
 * for whoever follows it.
 */
public final class CappedLog {
    /** How much is kept, and some more until somebody looks again. */
    private static final long KEPT_BYTES = 64 << 20;

    private static final long LOOK_SECONDS = 10;

    /** Holes are made of whole blocks, whatever the file system has. */
    private static final long BLOCK_BYTES = 1 << 20;

    private final HostFile file;
    private final long kept;
    private long gone;

    /**
     * @param kept how many bytes at the end stay at least
     */
    CappedLog(HostFile file, long kept) {
        this.file = file;
        this.kept = kept;
    }

    /** Keeps a file short from now on, as long as this process lives. */
    public static void watch(Path log) {
        Thread.ofPlatform()
                .daemon()
                .name("queztl-log")
                .start(() -> {
                    try (HostFile file = HostFile.open(log.toString(), false)) {
                        CappedLog longLog = new CappedLog(file, KEPT_BYTES);
                        do {
                            TimeUnit.SECONDS.sleep(LOOK_SECONDS);
                        } while (longLog.shorten());
                    } catch (LinuxException e) {
                        // It stays as long as it is: no reason to end a VM.
                    } catch (InterruptedException e) {
                        Thread.currentThread().interrupt();
                    }
                });
    }

    /**
     * Gives back the space of what is too old.
     *
     * @return false if the file system cannot
     */
    boolean shorten() {
        long end = (file.length() - kept) / BLOCK_BYTES * BLOCK_BYTES;
        if (end <= gone) {
            return true;
        }
        boolean done = file.allocate(HostFile.PUNCH_HOLE, gone, end - gone);
        gone = end;
        return done;
    }

    /** Where the first line begins that is still there: 0 if all of it is. */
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
