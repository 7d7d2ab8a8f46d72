package io.queztl.devices.net.user;

import io.queztl.devices.net.IpAddress;
import io.queztl.devices.net.PublishedPort;
import io.queztl.linux.ForeignErrors;
import io.queztl.linux.Log;
import io.queztl.linux.PortSharing;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.channels.DatagramChannel;
import java.nio.channels.NetworkChannel;
import java.nio.channels.SelectionKey;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.channels.UnsupportedAddressTypeException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;

/** The host's ports that lead into the guest. Guarded by the stack's lock. */
final class Forwards {
    /** What waits to be accepted; the kernel has a limit of its own. */
    private static final int BACKLOG = 4096;

    private static final long PAUSE_NANOS = 100_000_000L;

    /** Passes what waits at a port to the guest, and closes the port. */
    private interface Closer {
        void close(boolean keepUdpClients);
    }

    /**
     * @param implied whether it is on ::1 only because the same port is published on 127.0.0.1
     */
    private record Port(
            PublishedPort published, NetworkChannel channel, Closer closer, boolean implied) {
        Port(PublishedPort published, NetworkChannel channel, Closer closer) {
            this(published, channel, closer, false);
        }
    }

    private final HostLoop loop;
    private final NetworkAddresses addresses;
    private final TcpTable tcp;
    private final Consumer<List<PublishedPort>> listener;
    private final List<Port> ports = new ArrayList<>();
    private final List<SelectionKey> held = new ArrayList<>();
    private long heldUntil;

    /**
     * @param listener receives the published ports after each change
     */
    Forwards(
            HostLoop loop,
            NetworkAddresses addresses,
            TcpTable tcp,
            Consumer<List<PublishedPort>> listener) {
        this.listener = listener;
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
     * Listens on all of these ports, or on none.
     *
     * @throws IOException with an error message if a port is unavailable
     */
    void open(List<PortForward> forwards, UdpTable udp, TcpTable.GuestLookup lookup)
            throws IOException {
        List<Port> before = List.copyOf(ports);
        try {
            for (PortForward forward : forwards) {
                open(forward, false, udp, lookup);
            }
        } catch (IOException e) {
            close(port -> !before.contains(port));
            throw e;
        }
    }

    /**
     * Listens on one port.
     *
     * @param shared another process of this VM may still have the port
     * @throws IOException with an error message if it is unavailable
     */
    PublishedPort open(
            PortForward forward, boolean shared, UdpTable udp, TcpTable.GuestLookup lookup)
            throws IOException {
        close(port ->
                port.implied
                        && port.published.udp() == forward.udp()
                        && port.published.host().equals(forward.host()));
        Port port;
        try {
            port = listen(forward, shared, udp, lookup);
        } catch (IOException e) {
            throw unavailable(forward, e);
        }
        ports.add(port);
        if (forward.host().getAddress().equals(IpAddress.LOOPBACK_V4.inet())) {
            // Some clients take "localhost" for ::1, and try nothing else.
            InetSocketAddress other =
                    new InetSocketAddress(
                            IpAddress.LOOPBACK_V6.inet(), port.published.host().getPort());
            try {
                Port second =
                        listen(
                                new PortForward(forward.udp(), other, forward.guestPort()),
                                shared,
                                udp,
                                lookup);
                ports.add(new Port(second.published, second.channel, second.closer, true));
            } catch (IOException | UnsupportedAddressTypeException e) {
                if (e instanceof IOException failure && ForeignErrors.isAddressInUse(failure)) {
                    Log.warn(
                            Forwards.class,
                            "port %d is published on 127.0.0.1 only, because it is in use on ::1; clients of 'localhost' may reach the other program, so choose another port."
                                    .formatted(other.getPort()));
                } else {
                    Log.debug(Forwards.class, "a published port on a host without ::1", e);
                }
            }
        }
        listener.accept(published());
        return port.published;
    }

    private Port listen(
            PortForward forward, boolean shared, UdpTable udp, TcpTable.GuestLookup lookup)
            throws IOException {
        return forward.udp() ? openUdp(forward, shared, udp, lookup) : openTcp(forward, shared);
    }

    /** Binds a port and releases it again, without accepting a client. */
    static void check(PortForward forward) throws IOException {
        try (NetworkChannel probe = forward.udp() ? DatagramChannel.open() : SocketChannel.open()) {
            probe.setOption(StandardSocketOptions.SO_REUSEADDR, !forward.udp());
            probe.bind(forward.host());
        } catch (IOException e) {
            throw unavailable(forward, e);
        }
    }

    private static IOException unavailable(PortForward forward, IOException e) {
        return new IOException(
                "cannot publish port %d on %s: %s"
                        .formatted(
                                forward.host().getPort(),
                                forward.host().getAddress().getHostAddress(),
                                reason(e)),
                e);
    }

    private static String reason(IOException e) {
        if (ForeignErrors.isAddressInUse(e)) {
            return "it is in use by another program; choose another port";
        }
        if (ForeignErrors.isForeignAddress(e)) {
            return "this host does not have that address";
        }
        return ForeignErrors.isPrivilegedPort(e)
                ? "permission denied; ports from 1024 up need no privileges"
                : String.valueOf(e.getMessage());
    }

    /**
     * Returns the published ports in the order of the forwards, with port 0 replaced by the bound
     * port.
     */
    List<PublishedPort> published() {
        return ports.stream().filter(port -> !port.implied).map(Port::published).toList();
    }

    /** See {@link StackMigration#sharePorts}. */
    void share(boolean shared) {
        for (Port port : ports) {
            try {
                port.channel.setOption(StandardSocketOptions.SO_REUSEPORT, shared);
            } catch (IOException e) {
                // The target then finds the port in use, and reports that.
            }
        }
    }

    /** See {@link StackMigration#redirectClients}. */
    void redirect() {
        Set<Integer> numbers = new HashSet<>();
        for (Port port : ports) {
            if (!port.published.udp()) {
                numbers.add(port.published.host().getPort());
            }
        }
        if (!numbers.isEmpty()) {
            PortSharing.preferSuccessor(numbers);
        }
    }

    /** See {@link StackMigration#closePorts}. */
    void close(boolean keepUdpClients) {
        ports.forEach(port -> port.closer.close(keepUdpClients));
        ports.clear();
        listener.accept(List.of());
    }

    /** Closes the ports that fulfil a request. TCP connections stay open. */
    void close(PortForward request) {
        close(port ->
                port.published.serves(
                        request.udp(), request.host().getPort(), request.guestPort()));
    }

    private void close(Predicate<Port> chosen) {
        for (Port port : ports.stream().filter(chosen).toList()) {
            port.closer.close(false);
            ports.remove(port);
            listener.accept(published());
        }
        held.removeIf(key -> !key.isValid());
    }

    private Port openTcp(PortForward forward, boolean shared) throws IOException {
        ServerSocketChannel server = ServerSocketChannel.open();
        boolean done = false;
        try {
            if (shared) {
                server.setOption(StandardSocketOptions.SO_REUSEPORT, true);
            }
            server.bind(forward.host(), BACKLOG);
            int guestPort = forward.guestPort();
            InetSocketAddress host = (InetSocketAddress) server.getLocalAddress();
            SelectionKey key =
                    loop.register(
                            server,
                            SelectionKey.OP_ACCEPT,
                            ready -> accept(server, ready, guestPort));
            done = true;
            return new Port(
                    new PublishedPort(false, host, guestPort),
                    server,
                    _ -> {
                        accept(server, key, guestPort);
                        loop.close(server);
                    });
        } finally {
            if (!done) {
                server.close();
            }
        }
    }

    private void accept(ServerSocketChannel server, SelectionKey key, int guestPort) {
        while (true) {
            if (!tcp.hasRoom(true)) {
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
        if (held.isEmpty() || !tcp.hasRoom(true)) {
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

    private Port openUdp(
            PortForward forward, boolean shared, UdpTable udp, TcpTable.GuestLookup lookup)
            throws IOException {
        DatagramChannel channel = DatagramChannel.open();
        boolean done = false;
        try {
            if (shared) {
                channel.setOption(StandardSocketOptions.SO_REUSEPORT, true);
            }
            channel.bind(forward.host());
            InetSocketAddress host = (InetSocketAddress) channel.getLocalAddress();
            UdpTable.Listener listener =
                    udp.listen(channel, addresses::guest, forward.guestPort(), lookup);
            done = true;
            return new Port(
                    new PublishedPort(true, host, forward.guestPort()), channel, listener::close);
        } finally {
            if (!done) {
                channel.close();
            }
        }
    }
}
