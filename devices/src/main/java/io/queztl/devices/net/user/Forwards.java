package io.queztl.devices.net.user;

import io.queztl.devices.net.PublishedPort;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.channels.DatagramChannel;
import java.nio.channels.SelectionKey;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.util.ArrayList;
import java.util.List;

/** The host's ports that lead into the guest. Guarded by the stack's lock. */
final class Forwards {
    /** What waits to be accepted; the kernel has a limit of its own. */
    private static final int BACKLOG = 4096;

    private static final long PAUSE_NANOS = 100_000_000L;

    private final HostLoop loop;
    private final NetworkAddresses addresses;
    private final TcpTable tcp;
    private final List<PublishedPort> bound = new ArrayList<>();
    private final List<SelectionKey> held = new ArrayList<>();
    private long heldUntil;

    Forwards(HostLoop loop, NetworkAddresses addresses, TcpTable tcp) {
        this.loop = loop;
        this.addresses = addresses;
        this.tcp = tcp;
    }

    /**
     * The address by which the guest sees a client: its own, or the gateway's where the guest could
     * not answer to it.
     */
    static IpAddress seenAs(NetworkAddresses addresses, IpAddress client) {
        boolean own = client.isV4() && !client.isLoopback() && !addresses.onLink(client);
        return own ? client : addresses.gateway();
    }

    /**
     * Listens on all forwarded ports.
     *
     * @throws IOException with an error message if a port is unavailable
     */
    void open(List<PortForward> forwards, UdpTable udp, TcpTable.GuestLookup lookup)
            throws IOException {
        for (PortForward forward : forwards) {
            try {
                InetSocketAddress host =
                        forward.udp() ? openUdp(forward, udp, lookup) : openTcp(forward);
                bound.add(new PublishedPort(forward.udp(), host, forward.guestPort()));
            } catch (IOException e) {
                throw new IOException(
                        "cannot publish port %d on %s: %s"
                                .formatted(
                                        forward.host().getPort(),
                                        forward.host().getAddress().getHostAddress(),
                                        reason(e)),
                        e);
            }
        }
    }

    private static String reason(IOException e) {
        String message = String.valueOf(e.getMessage());
        if (message.contains("already in use")) {
            return "it is in use by another program; choose another port";
        }
        if (message.contains("assign requested address")) {
            return "this host does not have that address";
        }
        return message.contains("ermission denied")
                ? "permission denied; ports from 1024 up need no privileges"
                : message;
    }

    /**
     * Returns the published ports in the order of the forwards, with port 0 replaced by the bound
     * port.
     */
    List<PublishedPort> published() {
        return List.copyOf(bound);
    }

    private InetSocketAddress openTcp(PortForward forward) throws IOException {
        ServerSocketChannel server = ServerSocketChannel.open();
        boolean done = false;
        try {
            server.bind(forward.host(), BACKLOG);
            SelectionKey key =
                    loop.register(
                            server,
                            SelectionKey.OP_ACCEPT,
                            ready -> accept(server, ready, forward.guestPort()));
            done = key.isValid();
            return (InetSocketAddress) server.getLocalAddress();
        } finally {
            if (!done) {
                server.close();
            }
        }
    }

    private void accept(ServerSocketChannel server, SelectionKey key, int guestPort) {
        while (true) {
            if (!tcp.hasRoom()) {
                hold(key, 0);
                return;
            }
            SocketChannel client = null;
            try {
                client = server.accept();
                if (client == null) {
                    return;
                }
                InetSocketAddress peer = (InetSocketAddress) client.getRemoteAddress();
                IpAddress from = seenAs(addresses, IpAddress.of(peer.getAddress()));
                tcp.forward(client, addresses.guest(), guestPort, from, peer.getPort());
            } catch (IOException e) {
                // The client is gone again, or there are no file descriptors for it.
                if (client == null) {
                    hold(key, PAUSE_NANOS);
                } else {
                    loop.close(client);
                }
                return;
            }
        }
    }

    /** Lets clients wait in the host's kernel, until there is room and for a time at least. */
    private void hold(SelectionKey key, long nanos) {
        loop.interest(key, 0);
        held.add(key);
        heldUntil = loop.now() + nanos;
        loop.wakeAt(heldUntil);
    }

    /** Takes in those who waited, if there is room; returns when to try again. */
    long resume(long now) {
        if (held.isEmpty() || !tcp.hasRoom()) {
            return HostLoop.NEVER;
        }
        if (now < heldUntil) {
            return heldUntil;
        }
        for (SelectionKey key : held) {
            loop.interest(key, SelectionKey.OP_ACCEPT);
        }
        held.clear();
        return HostLoop.NEVER;
    }

    private InetSocketAddress openUdp(
            PortForward forward, UdpTable udp, TcpTable.GuestLookup lookup) throws IOException {
        DatagramChannel channel = DatagramChannel.open();
        boolean done = false;
        try {
            channel.bind(forward.host());
            udp.listen(channel, addresses::guest, forward.guestPort(), lookup);
            done = true;
            return (InetSocketAddress) channel.getLocalAddress();
        } finally {
            if (!done) {
                channel.close();
            }
        }
    }
}
