package io.queztl.runner.relay;

import io.queztl.linux.Log;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.StandardProtocolFamily;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Shares TCP ports between a guest and the host's loopback address: each side listens on the ports
 * of the other's programs. Any thread may call.
 */
final class HostPorts implements HostRelay.Targets, Closeable {
    private static final int MAX_PORTS = 256;
    private static final int BACKLOG = 1024;
    private static final InetAddress LOOPBACK = InetAddress.ofLiteral("127.0.0.1");

    private final Consumer<RelayFrame> guest;
    private final Path tables;
    private final Consumer<String> problems;
    private final HostRelay relay;

    /** The ports of the host's programs, as sent to the guest; null before the first scan. */
    private volatile @Nullable Map<Integer, InetAddress> ofHost;

    // guarded by this
    private final Map<Integer, ServerSocketChannel> listeners = new HashMap<>();
    private Set<Integer> ofGuest = Set.of();
    private boolean closed;

    /**
     * @param tables the folder {@code /proc/net}
     */
    HostPorts(Consumer<RelayFrame> guest, Path tables, Consumer<String> problems)
            throws IOException {
        this.guest = guest;
        this.tables = tables;
        this.problems = problems;
        relay = new HostRelay(guest, this);
    }

    /** The stream for the output of the guest's relay. */
    HostRelay relay() {
        return relay;
    }

    /** Tells the guest if the host's ports have changed, and takes ports that have become free. */
    synchronized void scan() throws IOException {
        SortedMap<Integer, InetAddress> now = ListeningPorts.read(tables);
        now.keySet().removeAll(listeners.keySet());
        while (now.size() > MAX_PORTS) {
            problems.accept(
                    "the host listens on more than %d ports; the guest reaches the lowest."
                            .formatted(MAX_PORTS));
            now.pollLastEntry();
        }
        if (!now.equals(ofHost)) {
            ofHost = now;
            ByteBuffer ports = RelayFrame.buffer(now.size() * Integer.BYTES);
            now.keySet().forEach(ports::putInt);
            guest.accept(new RelayFrame(RelayFrame.VERSION, RelayFrame.PORTS, ports.flip()));
        }
        follow();
    }

    @Override
    public SocketChannel connect(int port) throws IOException {
        Map<Integer, InetAddress> known = ofHost;
        InetAddress address = known == null ? null : known.get(port);
        if (address == null) {
            throw new IOException("no program of the host listens on the port");
        }
        return SocketChannel.open(new InetSocketAddress(address, port))
                .setOption(StandardSocketOptions.TCP_NODELAY, true);
    }

    @Override
    public synchronized void guestListens(ByteBuffer ports) {
        ofGuest = new HashSet<>();
        while (ports.remaining() >= Integer.BYTES && ofGuest.size() < MAX_PORTS) {
            ofGuest.add(ports.getInt() & 0xffff);
        }
        ofGuest.remove(0);
        follow();
    }

    /** Listens on the guest's ports and no others. */
    private void follow() {
        for (int port : List.copyOf(listeners.keySet())) {
            if (closed || !ofGuest.contains(port)) {
                close(listeners.remove(port));
            }
        }
        for (int port : ofGuest) {
            if (!closed && !listeners.containsKey(port)) {
                listen(port);
            }
        }
    }

    private void listen(int port) {
        ServerSocketChannel server = null;
        try {
            server = ServerSocketChannel.open(StandardProtocolFamily.INET);
            ServerSocketChannel bound = server.bind(new InetSocketAddress(LOOPBACK, port), BACKLOG);
            listeners.put(port, bound);
            Thread.ofVirtual().name("queztl-sockets-accept").start(() -> accept(bound, port));
        } catch (IOException e) {
            close(server);
            problems.accept(
                    "cannot listen on port %d of the host for the guest: %s; let the program use another port."
                            .formatted(port, e.getMessage()));
        }
    }

    private void accept(ServerSocketChannel server, int port) {
        try {
            while (server.isOpen()) {
                try {
                    relay.open(
                            server.accept().setOption(StandardSocketOptions.TCP_NODELAY, true),
                            port);
                } catch (IOException e) {
                    // The port is closed, or the process has no descriptor for the client.
                    if (server.isOpen()) {
                        Log.warn(
                                HostPorts.class,
                                "cannot accept a client on shared port %d".formatted(port),
                                e,
                                "clients wait until that works again; check 'ulimit -n'");
                    } else {
                        Log.debug(HostPorts.class, "a client of a shared port", e);
                    }
                    Thread.sleep(Duration.ofMillis(100));
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private static void close(@Nullable ServerSocketChannel server) {
        try {
            if (server != null) {
                server.close();
            }
        } catch (IOException e) {
            Log.debug(HostPorts.class, "a shared port", e);
        }
    }

    @Override
    public synchronized void close() {
        closed = true;
        follow();
        relay.close();
    }
}
