package io.queztl.linux;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.ref.Reference;
import java.nio.charset.StandardCharsets;

/**
 * One queue of a TAP interface ({@code Documentation/networking/tuntap.rst}): each read and each
 * write moves one packet, a {@code struct virtio_net_hdr} of 12 bytes and an Ethernet frame. One
 * thread reads, another may write; any may {@link #wake} the reader.
 */
public final class Tap implements AutoCloseable {
    /** {@link #offloads}: checksums. */
    public static final int CHECKSUM = 1;

    /** {@link #offloads}: segmentation of TCP over IPv4. */
    public static final int TCP4 = 2;

    /** {@link #offloads}: segmentation of TCP over IPv6. */
    public static final int TCP6 = 4;

    /** {@link #offloads}: segmentation of TCP with CWR set. */
    public static final int ECN = 8;

    /** The longest name of an interface. */
    public static final int MAX_NAME = 15;

    private static final int O_RDWR = 2;
    private static final int O_NONBLOCK = 0x800;
    private static final int O_CLOEXEC = 0x80000;
    private static final long TUNSETIFF = 0x4004_54ca;
    private static final long TUNSETOFFLOAD = 0x4004_54d0;
    private static final long TUNSETVNETHDRSZ = 0x4004_54d8;
    private static final long TUNSETQUEUE = 0x4004_54d9;
    private static final long TUNSETVNETLE = 0x4004_54dc;
    private static final int IFF_TAP = 2;
    private static final int IFF_NO_PI = 0x1000;
    private static final int IFF_VNET_HDR = 0x4000;
    private static final int IFF_MULTI_QUEUE = 0x100;
    private static final int IFF_ATTACH_QUEUE = 0x200;
    private static final int IFF_DETACH_QUEUE = 0x400;
    private static final int HEADER_BYTES = 12;
    private static final int EAGAIN = 11;
    private static final short POLLIN = 1;

    private final int descriptor;
    private final int event;
    private final Arena arena = Arena.ofShared();
    private final MemorySegment polled = arena.allocate(16, 8);
    private final MemorySegment counter = arena.allocate(8, 8);
    private final String name;
    private boolean closed; // guarded by this

    private Tap(int descriptor, int event, String name) {
        this.descriptor = descriptor;
        this.event = event;
        this.name = name;
        polled.set(ValueLayout.JAVA_INT, 0, descriptor);
        polled.set(ValueLayout.JAVA_SHORT, 4, POLLIN);
        polled.set(ValueLayout.JAVA_INT, 8, event);
        polled.set(ValueLayout.JAVA_SHORT, 12, POLLIN);
    }

    /**
     * Opens a queue of an interface, which is made if there is none of the name and goes with its
     * last queue.
     *
     * @param name of the interface; empty for one that the kernel chooses
     * @param several the interface may have several queues
     * @throws LinuxException when the kernel refuses
     */
    public static Tap open(String name, boolean several) {
        try (Arena local = Arena.ofConfined()) {
            long path = local.allocateFrom("/dev/net/tun").address();
            int fd = (int) Calls.OPEN.call(path, O_RDWR | O_NONBLOCK | O_CLOEXEC);
            try {
                MemorySegment request = InterfaceRequest.of(local, name);
                int kind = IFF_TAP | IFF_NO_PI | IFF_VNET_HDR | (several ? IFF_MULTI_QUEUE : 0);
                request.set(ValueLayout.JAVA_SHORT, InterfaceRequest.VALUE, (short) kind);
                Calls.IOCTL.call("TUNSETIFF", fd, TUNSETIFF, request.address());
                MemorySegment number = local.allocate(4, 4);
                number.set(ValueLayout.JAVA_INT, 0, HEADER_BYTES);
                Calls.IOCTL.call("TUNSETVNETHDRSZ", fd, TUNSETVNETHDRSZ, number.address());
                number.set(ValueLayout.JAVA_INT, 0, 1);
                Calls.IOCTL.call("TUNSETVNETLE", fd, TUNSETVNETLE, number.address());
                int event = (int) Calls.EVENTFD.call(0, O_NONBLOCK | O_CLOEXEC);
                return new Tap(fd, event, InterfaceRequest.name(request));
            } catch (LinuxException e) {
                LibcFunction.close(fd);
                throw e;
            }
        }
    }

    /** The interface's name. */
    public String name() {
        return name;
    }

    /**
     * Says what packets read from it may leave undone: {@link #CHECKSUM} and so on.
     *
     * @throws LinuxException when the kernel refuses
     */
    public void offloads(int flags) {
        Calls.IOCTL.call("TUNSETOFFLOAD", descriptor, TUNSETOFFLOAD, flags);
    }

    /**
     * Takes this queue of several into use, as it is after opening, or out of it.
     *
     * @throws LinuxException when the kernel refuses, or it is so already
     */
    public void attach(boolean on) {
        try (Arena local = Arena.ofConfined()) {
            MemorySegment request = InterfaceRequest.of(local, "");
            int flag = on ? IFF_ATTACH_QUEUE : IFF_DETACH_QUEUE;
            request.set(ValueLayout.JAVA_SHORT, InterfaceRequest.VALUE, (short) flag);
            Calls.IOCTL.call("TUNSETQUEUE", descriptor, TUNSETQUEUE, request.address());
        }
    }

    /**
     * Reads one packet into native memory.
     *
     * @return its length, or 0 if there is none
     * @throws LinuxException when it fails otherwise, as after {@code ip link delete}
     */
    public int read(MemorySegment target) {
        return transfer(Calls.READ, target, target.byteSize());
    }

    /**
     * Writes one packet from native memory.
     *
     * @return its length, or 0 if the interface has no room for it
     * @throws LinuxException when it fails otherwise, as for a header that makes no sense
     */
    public int write(MemorySegment packet, long bytes) {
        return transfer(Calls.WRITE, packet, bytes);
    }

    private int transfer(LibcFunction call, MemorySegment packet, long bytes) {
        if (!packet.isNative()) {
            throw new IllegalArgumentException("a packet on the heap");
        }
        long n = call.result(descriptor, packet.address(), bytes);
        Reference.reachabilityFence(packet);
        return n == -EAGAIN ? 0 : (int) LibcFunction.checked(call.name(), n);
    }

    /** Waits until there is a packet to read, or {@link #wake} is called. */
    public void await() {
        Calls.POLL.call(polled.address(), 2, -1);
        if (polled.get(ValueLayout.JAVA_SHORT, 14) != 0) {
            Calls.READ.once(event, counter.address(), Long.BYTES);
        }
    }

    /** Ends the present or the next {@link #await}. */
    public synchronized void wake() {
        if (closed) {
            return;
        }
        try (Arena local = Arena.ofConfined()) {
            MemorySegment one = local.allocate(8, 8);
            one.set(ValueLayout.JAVA_LONG, 0, 1);
            Calls.WRITE.once(event, one.address(), Long.BYTES);
        }
    }

    /** Closes it; no other thread may use it any more. */
    @Override
    public synchronized void close() {
        if (closed) {
            return;
        }
        closed = true;
        LibcFunction.close(descriptor);
        LibcFunction.close(event);
        arena.close();
    }

    /** {@code struct ifreq}: a name and a value. */
    static final class InterfaceRequest {
        static final int VALUE = 16;
        private static final int BYTES = 40;

        private InterfaceRequest() {}

        static MemorySegment of(Arena arena, String name) {
            byte[] ascii = name.getBytes(StandardCharsets.US_ASCII);
            if (ascii.length > MAX_NAME) {
                throw new IllegalArgumentException(name);
            }
            MemorySegment request = arena.allocate(BYTES, 8);
            MemorySegment.copy(ascii, 0, request, ValueLayout.JAVA_BYTE, 0, ascii.length);
            return request;
        }

        static String name(MemorySegment request) {
            return request.getString(0, StandardCharsets.US_ASCII);
        }
    }

    /** Linked on first use. */
    static final class Calls {
        static final LibcFunction OPEN = LibcFunction.variadic("open");
        static final LibcFunction IOCTL = LibcFunction.variadic("ioctl");
        static final LibcFunction READ = LibcFunction.ofLong("read");
        static final LibcFunction WRITE = LibcFunction.ofLong("write");
        static final LibcFunction POLL = LibcFunction.ofInt("poll");
        static final LibcFunction EVENTFD = LibcFunction.ofInt("eventfd");
        static final LibcFunction SOCKET = LibcFunction.ofInt("socket");

        private Calls() {}
    }
}
