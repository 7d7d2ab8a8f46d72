package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.EIO;

import io.queztl.devices.share.Share;
import io.queztl.devices.share.ShareException;
import io.queztl.images.disk.ScatterList;
import io.queztl.linux.HostFolder.OpenFile;
import io.queztl.linux.LinuxException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The appends that Linux may split into several requests, and that the patched kernel therefore
 * announces ({@link VirtioFs#APPENDING}). Their parts are collected, and written at once.
 */
final class Appends {
    /** Of all collected parts in a share. */
    private static final long MOST_BYTES =
            Math.min(128 << 20, Runtime.getRuntime().maxMemory() / 8);

    private static final int MOST_THREADS = 4096;

    private record Writer(Handle handle, int thread) {}

    private static final class Append {
        final long bytes;
        long received;
        long written;

        /** The error that has ended it, or 0. */
        int errno;

        /** The file's length after the last write, if that was not of all parts; else -1. */
        long fileEnd = -1;

        byte @Nullable [] parts;

        Append(long bytes) {
            this.bytes = bytes;
        }
    }

    private final Share share;
    private final Runnable beforeWrite;
    private final Map<Writer, Append> pending = new HashMap<>();
    private long collected;

    /**
     * @param beforeWrite runs before each system call that writes
     */
    Appends(Share share, Runnable beforeWrite) {
        this.share = share;
        this.beforeWrite = beforeWrite;
    }

    /** A thread of the guest is about to append some bytes. */
    void begin(Handle handle, int thread, long bytes) {
        end(handle, thread, 0);
        if (bytes > 0 && pending.size() < MOST_THREADS) {
            pending.put(new Writer(handle, thread), new Append(bytes));
        }
    }

    /** Whether a thread's write is part of such an append. */
    boolean has(Handle handle, int thread) {
        return !pending.isEmpty() && pending.containsKey(new Writer(handle, thread));
    }

    /** Takes a part; returns true if it was the last one. */
    boolean add(Handle handle, int thread, ScatterList part) {
        Writer writer = new Writer(handle, thread);
        if (!(pending.get(writer) instanceof Append append)
                || part.bytes() > append.bytes - append.received) {
            throw new ShareException(EIO);
        }
        if (append.received == 0
                && part.bytes() < append.bytes
                && append.bytes <= MOST_BYTES - collected) {
            append.parts = new byte[(int) append.bytes];
            collected += append.bytes;
        }
        long position = append.received;
        append.received += part.bytes();
        if (append.parts instanceof byte[] parts) {
            part.copyTo(MemorySegment.ofArray(parts), position);
        } else {
            write(handle, append, part);
        }
        boolean last = append.received == append.bytes;
        if (last) {
            flush(handle, append);
        }
        if (append.errno != 0) {
            throw new ShareException(append.errno);
        }
        if (last) {
            pending.remove(writer);
        }
        return last;
    }

    /** An append has ended early with a result; returns the one that is true of the host's file. */
    int end(Handle handle, int thread, int result) {
        if (!(pending.remove(new Writer(handle, thread)) instanceof Append append)) {
            return result;
        }
        flush(handle, append);
        if (append.errno == 0) {
            return result;
        }
        // After a short count, a program would append the rest to what is torn.
        return append.written > 0 && append.errno != EIO ? (int) append.written : -append.errno;
    }

    /** The guest is about to close a handle. */
    void closing(Handle handle) {
        if (!pending.isEmpty()) {
            pending.keySet().stream()
                    .filter(writer -> writer.handle == handle)
                    .toList()
                    .forEach(writer -> end(handle, writer.thread, 0));
        }
    }

    /** Writes all parts that have arrived, since they are no part of the device's state. */
    void flush() {
        pending.forEach((writer, append) -> flush(writer.handle, append));
    }

    private void flush(Handle handle, Append append) {
        if (append.parts instanceof byte[] parts) {
            append.parts = null;
            collected -= append.bytes;
            try (Arena arena = Arena.ofConfined()) {
                MemorySegment data = arena.allocate(append.received);
                MemorySegment.copy(MemorySegment.ofArray(parts), 0, data, 0, append.received);
                write(handle, append, ScatterList.of(data));
            }
        }
    }

    private void write(Handle handle, Append append, ScatterList data) {
        if (append.errno != 0) {
            return;
        }
        try {
            OpenFile file = handle.file();
            file.appending(true);
            boolean whole = data.bytes() == append.bytes;
            if (!whole && append.fileEnd < 0) {
                append.fileEnd = file.data().length();
            }
            for (long done = 0; done < data.bytes(); ) {
                ScatterList rest = data.slice(done, data.bytes() - done);
                beforeWrite.run();
                long bytes =
                        file.data()
                                .write(
                                        0,
                                        rest.memory(),
                                        rest.offsets(),
                                        rest.lengths(),
                                        rest.count());
                done += bytes;
                append.written += bytes;
            }
            if (!whole) {
                append.fileEnd += data.bytes();
                checkAlone(handle, append);
            }
        } catch (LinuxException e) {
            append.errno = e.errno();
        } catch (ShareException e) {
            append.errno = e.errno();
        }
    }

    private void checkAlone(Handle handle, Append append) {
        if (handle.file().data().length() != append.fileEnd) {
            share.warn(
                    "a large append to '%s' has failed, since another process has appended"
                            + " meanwhile; write smaller pieces",
                    handle.target().name());
            throw new ShareException(EIO);
        }
    }
}
