package io.queztl.devices.net.migration;

import io.queztl.devices.net.NetworkBackend;
import io.queztl.devices.net.user.FlowKey;
import io.queztl.devices.net.user.FlowObserver;
import io.queztl.devices.net.user.StackMigration;
import io.queztl.devices.net.user.UserNetwork;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * One interface of an anchor: it relays between the {@link UserNetwork} and the current holder.
 * Each connection has a thread that reads and one that writes.
 *
 * <p>Lock order: {@link #sending}, the stack's lock, the monitor.
 */
final class AnchoredInterface implements FlowObserver {
    /** How long a new holder's packets wait for the last ones of its predecessor. */
    private static final long PREDECESSOR_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** Time for the TCP handshakes that began before new clients were redirected. */
    private static final long HANDSHAKE_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    private static final int BATCH = 64;

    private final UserNetwork network;
    private final StackMigration stack;
    private final Object sending = new Object();

    // guarded by this
    private final RelayLog log = new RelayLog();
    private final List<RelayConnection> connections = new ArrayList<>();

    /** Connections that have taken over and are still open, oldest first. */
    private final List<RelayConnection> holders = new ArrayList<>();

    private @Nullable RelayConnection holder;
    private long packets;
    private boolean refused;
    private boolean frozen;
    private boolean closed;
    private boolean redirected;
    private long redirectedAt;
    private boolean keepUdpClients;

    /** Used only by the anchor's own thread. */
    private boolean portsClosed;

    AnchoredInterface(UserNetwork network) {
        this.network = network;
        stack = network.migration();
    }

    /** The guest is paused for the hand-over: from now on a holder may take over. */
    synchronized void freeze() {
        frozen = true;
    }

    // ---- from the stack

    /** Takes a packet for the guest; returns false if the stack must keep it for now. */
    synchronized boolean deliver(ByteBuffer packet) {
        if (holder == null || closed || !log.hasRoom()) {
            refused = true;
            return false;
        }
        append(RelayFrame.packet(packet));
        return true;
    }

    @Override
    public synchronized void opened(FlowKey flow) {
        append(RelayFrame.flow(RelayFrame.Type.OPENED, flow));
    }

    @Override
    public synchronized void closed(FlowKey flow) {
        append(RelayFrame.flow(RelayFrame.Type.CLOSED, flow));
    }

    private void append(RelayFrame frame) {
        boolean wake = !log.hasUnsent();
        log.add(frame);
        if (wake) {
            notifyAll();
        }
    }

    private synchronized List<RelayFrame> nextFrames(RelayConnection connection)
            throws InterruptedException {
        long deadline =
                System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(RelayConnection.HEARTBEAT_MILLIS);
        while (!connection.equals(holder) || !log.hasUnsent()) {
            long left = deadline - System.nanoTime();
            if (left <= 0 || connection.isClosed()) {
                return List.of();
            }
            TimeUnit.NANOSECONDS.timedWait(this, left);
        }
        return log.take();
    }

    // ---- from the holders

    /** Serves a connection until it ends. */
    void serve(RelayConnection connection, long index) throws IOException, InterruptedException {
        synchronized (this) {
            if (closed) {
                return;
            }
            connections.add(connection);
        }
        try {
            connection.sendHello(index);
            connection.startWriter(() -> nextFrames(connection));
            read(connection);
        } finally {
            synchronized (this) {
                connections.remove(connection);
                holders.remove(connection);
                notifyAll();
            }
            network.flush(0);
        }
    }

    private void read(RelayConnection connection) throws IOException, InterruptedException {
        ByteBuffer packet = ByteBuffer.allocateDirect(NetworkBackend.MAX_PACKET_BYTES);
        NetworkBackend.Offloads offloads = NetworkBackend.Offloads.NONE;
        int batch = 0;
        while (true) {
            RelayFrame frame = connection.read();
            switch (frame.type) {
                case HEARTBEAT -> {}
                case TAKE_OVER -> takeOver(connection, frame.number(0), frame.number(1), offloads);
                case ACKNOWLEDGE -> acknowledge(connection, frame.number(0));
                case OFFLOADS -> {
                    offloads = frame.offloads();
                    if (holds(connection)) {
                        network.guestOffloads(offloads);
                    }
                }
                case LISTENING -> listening(connection, frame);
                case PACKET -> {
                    send(connection, frame, packet);
                    batch++;
                }
                case HELLO, OPENED, CLOSED -> throw frame.unexpected();
            }
            if (batch >= BATCH || (batch > 0 && !connection.hasInput())) {
                batch = 0;
                network.flush(0);
            }
        }
    }

    private synchronized boolean holds(RelayConnection connection) {
        return connection.equals(holder);
    }

    private void takeOver(
            RelayConnection connection, long received, long sent, NetworkBackend.Offloads offloads)
            throws IOException, InterruptedException {
        synchronized (this) {
            if (!frozen || holders.contains(connection)) {
                throw new IOException("unexpected take-over");
            }
            log.acknowledge(received);
            log.rewind();
            holder = connection;
            holders.add(connection);
            notifyAll();
        }
        network.guestOffloads(offloads);
        stack.stopAdvertising();
        network.receiverReady();
        awaitPredecessors(connection, sent);
    }

    /** Keeps the guest's packets in order: earlier holders may not have sent all of theirs yet. */
    private synchronized void awaitPredecessors(RelayConnection connection, long sent)
            throws InterruptedException {
        long deadline = System.nanoTime() + PREDECESSOR_NANOS;
        while (packets < sent && holders.indexOf(connection) > 0) {
            long left = deadline - System.nanoTime();
            if (left <= 0) {
                break;
            }
            TimeUnit.NANOSECONDS.timedWait(this, left);
        }
        while (holders.indexOf(connection) > 0) {
            holders.removeFirst().close();
        }
        if (holders.contains(connection)) {
            packets = sent;
        }
    }

    private void acknowledge(RelayConnection connection, long count) throws IOException {
        boolean wake;
        synchronized (this) {
            if (!holds(connection)) {
                return;
            }
            log.acknowledge(count);
            wake = refused;
            refused = false;
        }
        if (wake) {
            network.receiverReady();
        }
    }

    private void send(RelayConnection connection, RelayFrame frame, ByteBuffer packet)
            throws IOException {
        synchronized (sending) {
            synchronized (this) {
                if (!holders.contains(connection)) {
                    throw frame.unexpected();
                }
                packets++;
                if (holders.size() > 1) {
                    notifyAll();
                }
            }
            network.send(packet.clear().put(frame.payload).flip());
        }
    }

    private void listening(RelayConnection connection, RelayFrame frame) throws IOException {
        if (!holds(connection)) {
            throw frame.unexpected();
        }
        boolean hasPorts = frame.number(0) != 0;
        stack.redirectClients();
        synchronized (this) {
            redirected = true;
            redirectedAt = System.nanoTime();
            keepUdpClients = hasPorts;
        }
    }

    // ---- for the anchor's thread

    /** Does what is due; returns false once this interface has nothing more to relay. */
    boolean poll() {
        boolean due;
        boolean keep;
        synchronized (this) {
            if (closed || connections.isEmpty()) {
                return false;
            }
            due = redirected && System.nanoTime() - redirectedAt >= HANDSHAKE_NANOS;
            keep = keepUdpClients;
        }
        if (due && !portsClosed) {
            portsClosed = true;
            stack.closePorts(keep);
        }
        if ((!portsClosed && !network.published().isEmpty()) || !stack.idle()) {
            return true;
        }
        synchronized (this) {
            return !log.isEmpty();
        }
    }

    /** Whether the published ports are closed, or there never were any. */
    boolean hasReleasedPorts() {
        return network.published().isEmpty();
    }

    int flows() {
        return stack.flows();
    }

    /** Disconnects; the holder resets the flows that remain. */
    synchronized void close() {
        closed = true;
        connections.forEach(RelayConnection::close);
        notifyAll();
    }
}
