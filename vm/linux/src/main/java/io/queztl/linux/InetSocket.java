package io.queztl.linux;

import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.lang.foreign.ValueLayout.JAVA_SHORT;

import java.io.File;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.PortUnreachableException;
import java.net.SocketAddress;
import java.net.UnknownHostException;
import java.nio.channels.SocketChannel;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A TCP or UDP socket of this process, for the calls that Java's channels lack. Java does not
 * reveal a channel's descriptor, so it is found among all of the process's, which takes about a
 * microsecond for each. It may be used only while its channel is open.
 */
public final class InetSocket {
    private static final int AF_INET = 2;
    private static final int AF_INET6 = 10;
    private static final int ADDRESS_BYTES = 128;
    private static final int SOL_SOCKET = 1;
    private static final int SO_PROTOCOL = 38;
    private static final int SO_ACCEPTCONN = 30;
    private static final int IPPROTO_TCP = 6;
    private static final int IPPROTO_UDP = 17;
    private static final int TCP_INFO = 11;
    private static final int TCP_CLOSE = 7;
    private static final int RLIMIT_NOFILE = 7;
    private static final int ECONNREFUSED = 111;

    /** Offsets in {@code struct tcp_info}, and its bytes up to the last of them. */
    private static final int UNACKED = 24, NOTSENT_BYTES = 144, INFO_BYTES = 148;

    private static final LibcFunction GETSOCKNAME = LibcFunction.ofInt("getsockname");
    private static final LibcFunction GETPEERNAME = LibcFunction.ofInt("getpeername");
    private static final LibcFunction GETSOCKOPT = LibcFunction.ofInt("getsockopt");
    private static final LibcFunction GETRLIMIT = LibcFunction.ofInt("getrlimit");
    private static final LibcFunction SEND = LibcFunction.ofLong("send");

    /** The addresses of a connected socket, as its channel reports them. */
    public record Ends(SocketAddress local, SocketAddress remote) {
        /** Returns those of a connected channel. */
        public static Ends of(SocketChannel channel) throws IOException {
            return new Ends(channel.getLocalAddress(), channel.getRemoteAddress());
        }
    }

    final int descriptor;

    private InetSocket(int descriptor) {
        this.descriptor = descriptor;
    }

    /** Returns how many descriptors this process may have, sockets and others. */
    public static long mostDescriptors() {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment limits = arena.allocate(JAVA_LONG, 2);
            GETRLIMIT.call(RLIMIT_NOFILE, limits.address());
            long soft = limits.get(JAVA_LONG, 0);
            return soft < 0 ? Long.MAX_VALUE : soft;
        }
    }

    /** Returns the TCP sockets that are connected, and have been neither reset nor timed out. */
    public static Map<Ends, InetSocket> connectedTcp() {
        return connected(IPPROTO_TCP);
    }

    /** Returns the UDP sockets that are connected. */
    public static Map<Ends, InetSocket> connectedUdp() {
        return connected(IPPROTO_UDP);
    }

    private static Map<Ends, InetSocket> connected(int protocol) {
        Map<Ends, InetSocket> found = new HashMap<>();
        try (Arena arena = Arena.ofConfined()) {
            Reader reader = new Reader(arena);
            for (int descriptor : descriptors()) {
                if (reader.option(descriptor, SO_PROTOCOL) == protocol
                        && reader.address(GETPEERNAME, descriptor) instanceof SocketAddress remote
                        && reader.address(GETSOCKNAME, descriptor) instanceof SocketAddress local) {
                    found.put(new Ends(local, remote), new InetSocket(descriptor));
                }
            }
        }
        return found;
    }

    /** Returns the sockets that listen, with their ports. */
    static Map<InetSocket, Integer> listening() {
        Map<InetSocket, Integer> found = new HashMap<>();
        try (Arena arena = Arena.ofConfined()) {
            Reader reader = new Reader(arena);
            for (int descriptor : descriptors()) {
                if (reader.option(descriptor, SO_ACCEPTCONN) > 0
                        && reader.address(GETSOCKNAME, descriptor)
                                instanceof InetSocketAddress local) {
                    found.put(new InetSocket(descriptor), local.getPort());
                }
            }
        }
        return found;
    }

    private static List<Integer> descriptors() {
        List<Integer> all = new ArrayList<>();
        if (new File("/proc/self/fd").list() instanceof String[] names) {
            for (String name : names) {
                all.add(Integer.parseInt(name));
            }
        }
        return all;
    }

    /** Whether TCP still tries to send something that the peer has not acknowledged. */
    public boolean isSending() {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment info = arena.allocate(INFO_BYTES, 8);
            MemorySegment length = arena.allocateFrom(JAVA_INT, INFO_BYTES);
            long result =
                    GETSOCKOPT.once(
                            descriptor, IPPROTO_TCP, TCP_INFO, info.address(), length.address());
            return result == 0
                    && info.get(JAVA_BYTE, 0) != TCP_CLOSE
                    && (info.get(JAVA_INT, UNACKED) | info.get(JAVA_INT, NOTSENT_BYTES)) != 0;
        }
    }

    /**
     * Sends a datagram without data, which a connected channel does not. Like any datagram, it may
     * be dropped.
     *
     * @throws PortUnreachableException if an earlier one was refused
     */
    public void sendEmpty() throws PortUnreachableException {
        if (SEND.result(descriptor, 0, 0, 0) == -ECONNREFUSED) {
            throw new PortUnreachableException();
        }
    }

    /** Reads properties of descriptors, which need not be sockets. */
    private static final class Reader {
        private final MemorySegment value;
        private final MemorySegment length;

        Reader(Arena arena) {
            value = arena.allocate(ADDRESS_BYTES, 8);
            length = arena.allocate(JAVA_INT);
        }

        /** Returns -1 after a failure. */
        int option(int descriptor, int name) {
            length.set(JAVA_INT, 0, Integer.BYTES);
            long result =
                    GETSOCKOPT.once(
                            descriptor, SOL_SOCKET, name, value.address(), length.address());
            return result < 0 ? -1 : value.get(JAVA_INT, 0);
        }

        @Nullable InetSocketAddress address(LibcFunction function, int descriptor) {
            length.set(JAVA_INT, 0, ADDRESS_BYTES);
            if (function.once(descriptor, value.address(), length.address()) < 0) {
                return null;
            }
            int family = value.get(JAVA_SHORT, 0);
            if (family != AF_INET && family != AF_INET6) {
                return null;
            }
            int port = (value.get(JAVA_BYTE, 2) & 0xff) << 8 | value.get(JAVA_BYTE, 3) & 0xff;
            MemorySegment bytes = family == AF_INET ? value.asSlice(4, 4) : value.asSlice(8, 16);
            try {
                return new InetSocketAddress(
                        InetAddress.getByAddress(bytes.toArray(JAVA_BYTE)), port);
            } catch (UnknownHostException e) {
                throw new IllegalStateException(e); // only for another length
            }
        }
    }
}
