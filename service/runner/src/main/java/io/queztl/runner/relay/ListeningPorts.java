package io.queztl.runner.relay;

import io.queztl.linux.TcpTable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.SortedMap;
import java.util.TreeMap;

/** Reads from {@code /proc/net} the TCP ports that answer on the host's 127.0.0.1 or ::1. */
final class ListeningPorts {
    private static final InetAddress V4 = InetAddress.ofLiteral("127.0.0.1");
    private static final InetAddress V6 = InetAddress.ofLiteral("::1");

    private ListeningPorts() {}

    /** Returns the ports, each with the loopback address at which it is reached. */
    static SortedMap<Integer, InetAddress> read(Path folder) throws IOException {
        SortedMap<Integer, InetAddress> ports = new TreeMap<>();
        for (InetSocketAddress socket : TcpTable.listening(folder)) {
            InetAddress address = socket.getAddress();
            InetAddress loopback = address.getAddress().length == Integer.BYTES ? V4 : V6;
            if (address.isAnyLocalAddress() || address.equals(loopback)) {
                ports.putIfAbsent(socket.getPort(), loopback);
            }
        }
        return ports;
    }
}
