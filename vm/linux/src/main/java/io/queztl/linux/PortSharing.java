package io.queztl.linux;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.lang.foreign.ValueLayout.JAVA_SHORT;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.Map;
import java.util.Set;

/** Sockets that share a port by {@code SO_REUSEPORT} (socket(7)). */
public final class PortSharing {
    private static final int SOL_SOCKET = 1;
    private static final int SO_ATTACH_REUSEPORT_CBPF = 51;
    private static final short BPF_RETURN = 0x06;

    private static final LibcFunction SETSOCKOPT = LibcFunction.ofInt("setsockopt");

    private PortSharing() {}

    /**
     * Directs all new connections on these ports to the socket that began to listen second, so that
     * the first, which belongs to this process, can close without resetting one. Has no effect on a
     * port that is not shared, or if the kernel refuses.
     */
    public static void preferSuccessor(Set<Integer> ports) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment instruction = arena.allocate(8, 8);
            instruction.set(JAVA_SHORT, 0, BPF_RETURN);
            instruction.set(JAVA_INT, 4, 1); // the index of the socket in its group
            MemorySegment program = arena.allocate(16, 8);
            program.set(JAVA_SHORT, 0, (short) 1);
            program.set(JAVA_LONG, 8, instruction.address());
            for (Map.Entry<InetSocket, Integer> each : InetSocket.listening().entrySet()) {
                if (ports.contains(each.getValue())) {
                    SETSOCKOPT.once(
                            each.getKey().descriptor,
                            SOL_SOCKET,
                            SO_ATTACH_REUSEPORT_CBPF,
                            program.address(),
                            program.byteSize());
                }
            }
        }
    }
}
