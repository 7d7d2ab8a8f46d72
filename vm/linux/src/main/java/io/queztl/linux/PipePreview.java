package io.queztl.linux;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.ref.Reference;
import org.jspecify.annotations.Nullable;

/**
 * Peeks at a pipe's content without consuming it, by {@code tee(2)} into a private pipe: the pipe's
 * next reader gets everything that was not {@link #take taken}. One thread at a time may use it.
 */
public final class PipePreview implements AutoCloseable {
    private static final int MOST = 256 << 10;
    private static final int O_CLOEXEC = 0x80000;
    private static final int SPLICE_F_NONBLOCK = 2;
    private static final int F_SETPIPE_SZ = 1031;
    private static final int F_GETPIPE_SZ = 1032;
    private static final long FIONREAD = 0x541b;
    private static final int EPERM = 1;
    private static final int EAGAIN = 11;
    private static final short POLLIN = 1;
    private static final short POLLERR = 8;
    private static final short POLLHUP = 16;

    private final int descriptor;
    private final int read;
    private final int write;
    private final Arena arena = Arena.ofAuto();
    private final MemorySegment small = arena.allocate(8, 8);
    private final MemorySegment buffer = arena.allocate(MOST, 8);

    private PipePreview(int descriptor) {
        this.descriptor = descriptor;
        Calls.PIPE2.call(small.address(), O_CLOEXEC);
        read = small.get(ValueLayout.JAVA_INT, 0);
        write = small.get(ValueLayout.JAVA_INT, 4);
        // Enlarge the pipe for its writer; if the host refuses, the size is unchanged.
        Calls.FCNTL.once(descriptor, F_SETPIPE_SZ, MOST);
        long size = Calls.FCNTL.once(descriptor, F_GETPIPE_SZ);
        Calls.FCNTL.once(write, F_SETPIPE_SZ, size);
        if (size <= 0 || Calls.FCNTL.once(write, F_GETPIPE_SZ) < size) {
            close();
            throw new LinuxException("fcntl", EPERM);
        }
    }

    /** Null if the descriptor is none of a pipe, or the host does not allow it. */
    public static @Nullable PipePreview of(int descriptor) {
        if (!Mmap.available()) {
            return null;
        }
        try {
            return new PipePreview(descriptor);
        } catch (LinuxException e) {
            return null;
        }
    }

    /**
     * Copies what comes behind the first {@code skip} bytes. If {@code skip} is 0 it waits for
     * something.
     *
     * @return how many bytes; 0 if there is nothing yet, -1 if nothing will come
     */
    public int peek(byte[] target, int skip) {
        int events = poll(skip == 0 ? -1 : 0);
        int there = available();
        if (there <= skip) {
            return (events & POLLHUP) != 0 ? -1 : 0;
        }
        long copied = Calls.TEE.result(descriptor, write, MOST, SPLICE_F_NONBLOCK);
        if (copied == -EAGAIN) {
            return 0; // another reader has emptied the pipe
        }
        LibcFunction.checked("tee", copied);
        long done = 0;
        while (done < copied) {
            done += Calls.READ.call(read, buffer.address() + done, copied - done);
        }
        int n = (int) Math.min(target.length, copied - skip);
        if (n <= 0) {
            return 0;
        }
        MemorySegment.copy(buffer, ValueLayout.JAVA_BYTE, skip, target, 0, n);
        return n;
    }

    /** Consumes previewed bytes, unless another reader has already consumed them. */
    public void take(long bytes) {
        long left = Math.min(bytes, available());
        while (left > 0) {
            long n = Calls.READ.call(descriptor, buffer.address(), Math.min(left, MOST));
            if (n == 0) {
                break;
            }
            left -= n;
        }
        Reference.reachabilityFence(buffer);
    }

    /**
     * True if the descriptor is the write end of a pipe that has no readers left, or a socket that
     * the peer has closed.
     */
    public static boolean readerIsGone(int descriptor) {
        if (!Mmap.available()) {
            return false;
        }
        try (Arena local = Arena.ofConfined()) {
            MemorySegment polled = local.allocate(8, 8);
            polled.set(ValueLayout.JAVA_INT, 0, descriptor);
            Calls.POLL.result(polled.address(), 1, 0);
            int events = polled.get(ValueLayout.JAVA_SHORT, 6);
            return (events & (POLLERR | POLLHUP)) != 0;
        }
    }

    private int poll(int millis) {
        small.set(ValueLayout.JAVA_INT, 0, descriptor);
        small.set(ValueLayout.JAVA_INT, 4, POLLIN);
        Calls.POLL.result(small.address(), 1, millis);
        return small.get(ValueLayout.JAVA_SHORT, 6);
    }

    private int available() {
        Calls.IOCTL.call("FIONREAD", descriptor, FIONREAD, small.address());
        return small.get(ValueLayout.JAVA_INT, 0);
    }

    @Override
    public void close() {
        LibcFunction.close(read);
        LibcFunction.close(write);
    }

    /** Linked on first use. */
    private static final class Calls {
        static final LibcFunction PIPE2 = LibcFunction.ofInt("pipe2");
        static final LibcFunction TEE = LibcFunction.ofLong("tee");
        static final LibcFunction READ = LibcFunction.ofLong("read");
        static final LibcFunction POLL = LibcFunction.ofInt("poll");
        static final LibcFunction IOCTL = LibcFunction.variadic("ioctl");
        static final LibcFunction FCNTL = LibcFunction.variadic("fcntl");
    }
}
