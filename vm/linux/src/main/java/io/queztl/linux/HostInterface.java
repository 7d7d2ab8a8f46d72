package io.queztl.linux;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;

/** A network interface of the host, by name ({@code netdevice(7)}). */
public final class HostInterface {
    private static final int AF_INET = 2;
    private static final int SOCK_DGRAM = 2;
    private static final int SOCK_CLOEXEC = 0x80000;
    private static final long SIOCGIFFLAGS = 0x8913;
    private static final long SIOCSIFFLAGS = 0x8914;
    private static final long SIOCGIFADDR = 0x8915;
    private static final long SIOCSIFADDR = 0x8916;
    private static final long SIOCGIFNETMASK = 0x891b;
    private static final long SIOCSIFNETMASK = 0x891c;
    private static final long SIOCSIFMTU = 0x8922;
    private static final long SIOCGIFINDEX = 0x8933;
    private static final long SIOCBRADDIF = 0x89a2;
    private static final int IFF_UP = 1;

    private final String name;

    /** The interface of this name, of which nothing is known yet. */
    public HostInterface(String name) {
        this.name = name;
    }

    /**
     * True if it is up.
     *
     * @throws LinuxException if there is none of the name
     */
    public boolean isUp() {
        return (flags() & IFF_UP) != 0;
    }

    private int flags() {
        return request("SIOCGIFFLAGS", SIOCGIFFLAGS, name, 0) & 0xffff;
    }

    /**
     * Brings it up.
     *
     * @throws LinuxException when the kernel refuses
     */
    public void up() {
        request("SIOCSIFFLAGS", SIOCSIFFLAGS, name, flags() | IFF_UP);
    }

    /**
     * Sets the size of its largest IP packet, in bytes.
     *
     * @throws LinuxException when the kernel refuses
     */
    public void mtu(int bytes) {
        request("SIOCSIFMTU", SIOCSIFMTU, name, bytes);
    }

    /**
     * Makes it a port of a bridge.
     *
     * @throws LinuxException when the kernel refuses, or it is a port already
     */
    public void joinBridge(String bridge) {
        int index = request("SIOCGIFINDEX", SIOCGIFINDEX, name, 0);
        request("SIOCBRADDIF", SIOCBRADDIF, bridge, index);
    }

    /**
     * Sets its first IPv4 address. That needs no privileges if it has this one already.
     *
     * @throws LinuxException when the kernel refuses
     */
    public void address(int address, int prefixBits) {
        long own = socketAddress(address);
        long mask = socketAddress(-1 << Integer.SIZE - prefixBits);
        try {
            if (exchange("SIOCGIFADDR", SIOCGIFADDR, name, 0) == own
                    && exchange("SIOCGIFNETMASK", SIOCGIFNETMASK, name, 0) == mask) {
                return;
            }
        } catch (LinuxException e) {
            // It has none.
        }
        exchange("SIOCSIFADDR", SIOCSIFADDR, name, own);
        exchange("SIOCSIFNETMASK", SIOCSIFNETMASK, name, mask);
    }

    /** The first eight bytes of a {@code struct sockaddr_in}. */
    private static long socketAddress(int address) {
        return (long) Integer.reverseBytes(address) << Integer.SIZE | AF_INET;
    }

    private static int request(String call, long number, String name, int value) {
        return (int) exchange(call, number, name, value);
    }

    private static long exchange(String call, long number, String name, long value) {
        try (Arena local = Arena.ofConfined()) {
            MemorySegment request = Tap.InterfaceRequest.of(local, name);
            request.set(ValueLayout.JAVA_LONG, Tap.InterfaceRequest.VALUE, value);
            int socket = (int) Tap.Calls.SOCKET.call(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
            try {
                Tap.Calls.IOCTL.call(call, socket, number, request.address());
                return request.get(ValueLayout.JAVA_LONG, Tap.InterfaceRequest.VALUE);
            } finally {
                LibcFunction.close(socket);
            }
        }
    }
}
