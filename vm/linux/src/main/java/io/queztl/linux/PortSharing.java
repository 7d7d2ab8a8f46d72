package io.queztl.linux;

import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.lang.foreign.ValueLayout.JAVA_SHORT;

import java.io.File;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.Set;

/** Sockets that share a port by {@code SO_REUSEPORT} (socket(7)). */
public final class PortSharing {
    private static final int AF_INET = 2;
    private static final int AF_INET6 = 10;
    private static final int ADDRESS_BYTES = 128;
    private static final int SOL_SOCKET = 1;
    private static final int SO_ACCEPTCONN = 30;
    private static final int SO_ATTACH_REUSEPORT_CBPF = 51;
    private static final short BPF_RETURN = 0x06;

    private static final LibcFunction GETSOCKNAME = LibcFunction.ofInt("getsockname");
    private static final LibcFunction GETSOCKOPT = LibcFunction.ofInt("getsockopt");
    private static final LibcFunction SETSOCKOPT = LibcFunction.ofInt("setsockopt");

    private PortSharing() {}

    /**
     * Directs all new connections on these ports to the socket that began to listen second, so that
     * the first, which belongs to this process, can close without resetting one. Has no effect on a
     * port that is not shared, or if the kernel refuses.
     */
    public static void preferSuccessor(Set<Integer> ports) {
        // Java does not reveal a channel's descriptor.
        String[] descriptors = new File("/proc/self/fd").list();
        if (descriptors == null) {
            return;
        }
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment instruction = arena.allocate(8, 8);
            instruction.set(JAVA_SHORT, 0, BPF_RETURN);
            instruction.set(JAVA_INT, 4, 1); // the index of the socket in its group
            MemorySegment program = arena.allocate(16, 8);
            program.set(JAVA_SHORT, 0, (short) 1);
            program.set(JAVA_LONG, 8, instruction.address());
            MemorySegment value = arena.allocate(ADDRESS_BYTES, 8);
            MemorySegment length = arena.allocate(JAVA_INT);
            for (String name : descriptors) {
                int descriptor = Integer.parseInt(name);
                if (ports.contains(listeningPort(descriptor, value, length))) {
                    SETSOCKOPT.once(
                            descriptor,
                            SOL_SOCKET,
                            SO_ATTACH_REUSEPORT_CBPF,
                            program.address(),
                            program.byteSize());
                }
            }
        }
    }

    /** Returns -1 for a descriptor that is no listening TCP socket. */
    private static int listeningPort(int descriptor, MemorySegment value, MemorySegment length) {
        length.set(JAVA_INT, 0, Integer.BYTES);
        long result =
                GETSOCKOPT.once(
                        descriptor, SOL_SOCKET, SO_ACCEPTCONN, value.address(), length.address());
        if (result < 0 || value.get(JAVA_INT, 0) == 0) {
            return -1;
        }
        length.set(JAVA_INT, 0, ADDRESS_BYTES);
        if (GETSOCKNAME.once(descriptor, value.address(), length.address()) < 0) {
            return -1;
        }
        int family = value.get(JAVA_SHORT, 0);
        return family == AF_INET || family == AF_INET6
                ? (value.get(JAVA_BYTE, 2) & 0xff) << 8 | value.get(JAVA_BYTE, 3) & 0xff
                : -1;
    }
}
