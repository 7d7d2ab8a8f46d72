package io.queztl.linux;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * A Unix socket that carries messages, and open files with them ({@code unix(7)}): another process
 * gets the same files, whatever they are. One thread at a time may send, one receive.
 */
public final class DescriptorSocket implements AutoCloseable {
    /** Longer messages are not believed. */
    public static final int MAX_BYTES = 16 << 20;

    private static final int AF_UNIX = 1;
    private static final int STREAM_CLOEXEC = 0x80001;
    private static final int SOCK_CLOEXEC = 0x80000;
    private static final int SOCK_NONBLOCK = 0x800;
    private static final int SO_PEERCRED = 17, UCRED_BYTES = 12;
    private static final int MSG_NOSIGNAL = 0x4000;
    private static final int MSG_CMSG_CLOEXEC = 0x40000000;
    private static final int SHUT_WR = 1;
    private static final int SHUT_RDWR = 2;
    private static final int ENOENT = 2;
    private static final int ECONNREFUSED = 111;

    /** {@code sun_path} has room for 107 bytes and a NUL. */
    private static final int MAX_PATH = 107;

    // struct msghdr, struct iovec and a control message with descriptors, one behind the other.
    private static final int IOVEC = 56;
    private static final int CONTROL = IOVEC + 16;
    private static final int CONTROL_HEADER = 16;
    private static final int MAX_DESCRIPTORS = 8;
    private static final int CONTROL_BYTES = CONTROL_HEADER + 4 * MAX_DESCRIPTORS;
    private static final int SOL_SOCKET = 1;
    private static final int SCM_RIGHTS = 1;

    private final int descriptor;

    private DescriptorSocket(int descriptor) {
        this.descriptor = descriptor;
    }

    /** Takes over an open socket. */
    public static DescriptorSocket of(int descriptor) {
        return new DescriptorSocket(descriptor);
    }

    /**
     * A received message.
     *
     * @param descriptors open files, which the receiver must close
     */
    public record Message(byte[] bytes, int[] descriptors) {
        /** Closes them. */
        public void discard() {
            closeAll(descriptors);
        }
    }

    /** Connects to a socket; returns null if no process is listening on it. */
    public static @Nullable DescriptorSocket connect(Path path) throws IOException {
        DescriptorSocket socket = new DescriptorSocket(open(0));
        long result = socket.named(Calls.CONNECT, path);
        if (result < 0) {
            socket.close();
            if (result == -ENOENT || result == -ECONNREFUSED) {
                return null;
            }
            throw new IOException(new LinuxException("connect", (int) -result));
        }
        return socket;
    }

    /**
     * Returns the process that listens on a socket, without waiting for it; 0 if there is none, if
     * it is in another PID namespace, or if its queue of connections is full.
     */
    public static int listener(Path path) throws IOException {
        try (DescriptorSocket socket = new DescriptorSocket(open(SOCK_NONBLOCK));
                Arena local = Arena.ofConfined()) {
            if (socket.named(Calls.CONNECT, path) < 0) {
                return 0;
            }
            MemorySegment credentials = local.allocate(UCRED_BYTES, 4);
            MemorySegment length = local.allocateFrom(ValueLayout.JAVA_INT, UCRED_BYTES);
            LibcFunction.ofInt("getsockopt")
                    .call(
                            socket.descriptor,
                            SOL_SOCKET,
                            SO_PEERCRED,
                            credentials.address(),
                            length.address());
            return credentials.get(ValueLayout.JAVA_INT, 0);
        }
    }

    /** Listens on a socket that is not there yet. */
    public static DescriptorSocket listen(Path path, int backlog) throws IOException {
        DescriptorSocket socket = new DescriptorSocket(open(0));
        try {
            LibcFunction.checked("bind", socket.named(Calls.BIND, path));
            Calls.LISTEN.call(socket.descriptor, backlog);
            return socket;
        } catch (LinuxException e) {
            socket.close();
            throw new IOException(e);
        }
    }

    private static int open(int flags) throws IOException {
        if (!Mmap.available()) {
            throw new IOException("this host does not support passing descriptors over sockets");
        }
        return (int) Calls.SOCKET.call(AF_UNIX, STREAM_CLOEXEC | flags, 0);
    }

    private long named(LibcFunction call, Path path) throws IOException {
        byte[] name = path.toString().getBytes(StandardCharsets.UTF_8);
        if (name.length > MAX_PATH) {
            throw new IOException("the path %s is too long for a socket".formatted(path));
        }
        try (Arena local = Arena.ofConfined()) {
            MemorySegment address = local.allocate(2 + MAX_PATH + 1, 8);
            address.set(ValueLayout.JAVA_SHORT, 0, (short) AF_UNIX);
            MemorySegment.copy(name, 0, address, ValueLayout.JAVA_BYTE, 2, name.length);
            return call.result(descriptor, address.address(), 2 + name.length + 1);
        }
    }

    /** Waits for a client to connect. */
    public DescriptorSocket accept() throws IOException {
        try {
            return new DescriptorSocket((int) Calls.ACCEPT4.call(descriptor, 0, 0, SOCK_CLOEXEC));
        } catch (LinuxException e) {
            throw new IOException(e);
        }
    }

    /** Sends a message, and descriptors of this process with it. */
    public void send(byte[] bytes, int... descriptors) throws IOException {
        if (bytes.length > MAX_BYTES || descriptors.length > MAX_DESCRIPTORS) {
            throw new IOException("the message is too long");
        }
        try (Arena local = Arena.ofConfined()) {
            MemorySegment data = local.allocate(4L + bytes.length, 8);
            data.set(ValueLayout.JAVA_INT, 0, bytes.length);
            MemorySegment.copy(bytes, 0, data, ValueLayout.JAVA_BYTE, 4, bytes.length);
            MemorySegment header = header(local);
            if (descriptors.length > 0) {
                int length = CONTROL_HEADER + 4 * descriptors.length;
                header.set(ValueLayout.JAVA_LONG, 40, length);
                header.set(ValueLayout.JAVA_LONG, CONTROL, length);
                header.set(ValueLayout.JAVA_INT, CONTROL + 8, SOL_SOCKET);
                header.set(ValueLayout.JAVA_INT, CONTROL + 12, SCM_RIGHTS);
                MemorySegment.copy(
                        descriptors,
                        0,
                        header,
                        ValueLayout.JAVA_INT,
                        CONTROL + CONTROL_HEADER,
                        descriptors.length);
            } else {
                header.set(ValueLayout.JAVA_LONG, 40, 0);
            }
            for (long done = 0; done < data.byteSize(); ) {
                header.set(ValueLayout.JAVA_LONG, IOVEC, data.address() + done);
                header.set(ValueLayout.JAVA_LONG, IOVEC + 8, data.byteSize() - done);
                done += Calls.SENDMSG.call(descriptor, header.address(), MSG_NOSIGNAL);
                // They go with the first byte.
                header.set(ValueLayout.JAVA_LONG, 40, 0);
            }
        } catch (LinuxException e) {
            throw new IOException(e);
        }
    }

    /** A message header whose parts lie behind it; the lengths are still to be set. */
    private static MemorySegment header(Arena arena) {
        MemorySegment header = arena.allocate(CONTROL + CONTROL_BYTES, 8);
        header.set(ValueLayout.JAVA_LONG, 16, header.address() + IOVEC);
        header.set(ValueLayout.JAVA_LONG, 24, 1);
        header.set(ValueLayout.JAVA_LONG, 32, header.address() + CONTROL);
        return header;
    }

    /** Waits for a message; null at the end, or if the other side breaks the rules. */
    public @Nullable Message receive() throws IOException {
        try (Arena local = Arena.ofConfined()) {
            MemorySegment size = local.allocate(4, 8);
            int[] first = receive(local, size);
            if (first == null) {
                return null;
            }
            int length = size.get(ValueLayout.JAVA_INT, 0);
            if (length < 0 || length > MAX_BYTES) {
                closeAll(first);
                return null;
            }
            MemorySegment data = local.allocate(length, 8);
            int[] all = receive(local, data, first);
            return all == null ? null : new Message(data.toArray(ValueLayout.JAVA_BYTE), all);
        } catch (LinuxException e) {
            throw new IOException(e);
        }
    }

    /**
     * Fills {@code target}.
     *
     * @return the descriptors with those that have come now; null at the end
     */
    private int @Nullable [] receive(Arena arena, MemorySegment target, int... before) {
        int[] all = before;
        MemorySegment header = header(arena);
        for (long done = 0; done < target.byteSize(); ) {
            header.set(ValueLayout.JAVA_LONG, IOVEC, target.address() + done);
            header.set(ValueLayout.JAVA_LONG, IOVEC + 8, target.byteSize() - done);
            header.set(ValueLayout.JAVA_LONG, 40, CONTROL_BYTES);
            long n = Calls.RECVMSG.call(descriptor, header.address(), MSG_CMSG_CLOEXEC);
            all = join(all, taken(header));
            if (n == 0) {
                closeAll(all);
                return null;
            }
            done += n;
        }
        return all;
    }

    private static void closeAll(int... descriptors) {
        for (int each : descriptors) {
            LibcFunction.close(each);
        }
    }

    private static int[] taken(MemorySegment header) {
        long there = header.get(ValueLayout.JAVA_LONG, 40);
        if (there < CONTROL_HEADER
                || header.get(ValueLayout.JAVA_INT, CONTROL + 12) != SCM_RIGHTS) {
            return new int[0];
        }
        long bytes = header.get(ValueLayout.JAVA_LONG, CONTROL) - CONTROL_HEADER;
        return header.asSlice(CONTROL + CONTROL_HEADER, bytes / 4 * 4)
                .toArray(ValueLayout.JAVA_INT);
    }

    private static int[] join(int[] first, int... second) {
        int[] all = Arrays.copyOf(first, first.length + second.length);
        System.arraycopy(second, 0, all, first.length, second.length);
        return all;
    }

    int descriptor() {
        return descriptor;
    }

    /** Makes the socket this process's standard input and output; it must still be closed. */
    public void becomeStandardStreams() {
        Calls.DUP2.call(descriptor, 0);
        Calls.DUP2.call(descriptor, 1);
    }

    /** Nothing more will be sent, which the other side sees. */
    public void endSending() {
        Calls.SHUTDOWN.once(descriptor, SHUT_WR);
    }

    /** Ends whatever waits for the other side, on any thread. */
    public void end() {
        Calls.SHUTDOWN.once(descriptor, SHUT_RDWR);
    }

    /** Must be called by the last user of the socket. */
    @Override
    public void close() {
        LibcFunction.close(descriptor);
    }

    /**
     * Redirects a descriptor of this process, such as standard input, to another open file.
     *
     * @param from is closed
     */
    public static void replace(int descriptor, int from) {
        Calls.DUP2.call(from, descriptor);
        LibcFunction.close(from);
    }

    /** Redirects a descriptor to a file, which is created if missing and opened for appending. */
    public static void replace(int descriptor, Path file) throws IOException {
        int flags = FileCalls.O_RDWR | FileCalls.O_APPEND | FileCalls.O_CREAT;
        byte[] name = file.toString().getBytes(StandardCharsets.UTF_8);
        try {
            replace(
                    descriptor,
                    FileCalls.openat(
                            FileCalls.AT_FDCWD,
                            new String(name, StandardCharsets.ISO_8859_1),
                            flags,
                            0600));
        } catch (LinuxException e) {
            throw new IOException(e);
        }
    }

    /** Linked on first use. */
    private static final class Calls {
        static final LibcFunction SOCKET = LibcFunction.ofInt("socket");
        static final LibcFunction CONNECT = LibcFunction.ofInt("connect");
        static final LibcFunction BIND = LibcFunction.ofInt("bind");
        static final LibcFunction LISTEN = LibcFunction.ofInt("listen");
        static final LibcFunction ACCEPT4 = LibcFunction.ofInt("accept4");
        static final LibcFunction SENDMSG = LibcFunction.ofLong("sendmsg");
        static final LibcFunction RECVMSG = LibcFunction.ofLong("recvmsg");
        static final LibcFunction SHUTDOWN = LibcFunction.ofInt("shutdown");
        static final LibcFunction DUP2 = LibcFunction.ofInt("dup2");
    }
}
