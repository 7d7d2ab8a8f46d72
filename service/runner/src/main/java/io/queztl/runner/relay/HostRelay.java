package io.queztl.runner.relay;

import io.queztl.devices.net.user.ChunkPool;
import io.queztl.devices.net.user.ClosingSockets;
import io.queztl.devices.net.user.HostLoop;
import io.queztl.devices.net.user.UserNetworkLimits;
import io.queztl.linux.Log;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.SequencedSet;
import java.util.concurrent.locks.Condition;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The host's end of a relay. What the guest's relay prints is written to this stream, by one
 * thread; a write fails if the guest breaks the protocol. The loop's thread serves the sockets, and
 * a third one sends the connections' frames in turn. Only that one waits for the guest.
 */
final class HostRelay extends OutputStream {
    private static final UserNetworkLimits LIMITS = UserNetworkLimits.DEFAULT;

    /** How long {@link #close} waits for servers to accept connections that have data for them. */
    private static final Duration LAST_CONNECTS = Duration.ofSeconds(5);

    private static final Duration ROOM_POLL = Duration.ofMillis(100);

    private final Consumer<RelayFrame> guest;
    private final Targets targets;
    private final ByteBuffer received = RelayFrame.buffer(RelayFrame.HEADER + RelayFrame.MAX_DATA);
    private final HostLoop loop;
    private final ClosingSockets closing;
    private final RelayConnection.Parts parts;
    private final Condition changed;

    // guarded by the loop's lock
    private final Map<Integer, RelayConnection> connections = new HashMap<>();
    private final SequencedSet<RelayConnection> due = new LinkedHashSet<>();
    private int last;
    private boolean flushDue;
    private boolean warned;
    private boolean closed;

    /** What the guest may connect to. */
    interface Targets {
        /** Connects to the target of an {@link RelayFrame#OPEN}, which may be any number. */
        SocketChannel connect(int target) throws IOException;

        /** Receives the data of a {@link RelayFrame#PORTS}. */
        default void guestListens(ByteBuffer ports) {}
    }

    /**
     * @param guest sends a frame, which is valid during the call
     */
    HostRelay(Consumer<RelayFrame> guest, Targets targets) throws IOException {
        this.guest = guest;
        this.targets = targets;
        loop = new HostLoop(this::expire);
        closing = new ClosingSockets(loop);
        changed = loop.lock.newCondition();
        ChunkPool pool = new ChunkPool(LIMITS.bufferBytes());
        parts = new RelayConnection.Parts(loop, pool, closing, this::schedule);
        loop.start();
        Thread.ofPlatform().daemon().name("queztl-sockets").start(this::sendAll);
    }

    private void expire(long now) {
        loop.clearDeadline();
        loop.wakeAt(closing.expire(now));
    }

    // ---- from the guest

    @Override
    public void write(int b) throws IOException {
        write(new byte[] {(byte) b}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int start, int length) throws IOException {
        for (int done = 0; done < length; ) {
            int n = Math.min(length - done, received.remaining());
            received.put(bytes, start + done, n).flip();
            done += n;
            while (RelayFrame.take(received) instanceof RelayFrame frame) {
                if (frame.kind() == RelayFrame.PORTS) {
                    targets.guestListens(frame.data());
                } else {
                    take(frame);
                }
            }
            received.compact();
        }
    }

    private void take(RelayFrame frame) throws IOException {
        int id = frame.connection() ^ RelayFrame.OWN;
        loop.lock.lock();
        try {
            if (closed) {
                return;
            }
            if (frame.kind() == RelayFrame.FLUSH) {
                flushDue = true;
                changed.signalAll();
            } else if (frame.kind() == RelayFrame.OPEN) {
                connect(id, frame.number());
            } else if (connections.get(id) instanceof RelayConnection connection) {
                connection.take(frame);
            }
        } finally {
            loop.lock.unlock();
        }
    }

    private void connect(int id, int target) throws IOException {
        if ((id & RelayFrame.OWN) != 0 || connections.containsKey(id)) {
            throw new IOException("a new connection has a number that is not free");
        }
        if (connections.size() > 2 * LIMITS.connections()) {
            throw new IOException("the guest opens connections and does not take their refusals");
        }
        boolean room = hasRoom();
        RelayConnection connection = new RelayConnection(id, parts, null);
        connections.put(id, connection);
        if (room) {
            Thread.ofVirtual().name("queztl-sockets").start(() -> connect(connection, target));
        } else {
            connection.attach(null);
        }
    }

    private void connect(RelayConnection connection, int target) {
        SocketChannel socket = null;
        try {
            socket = targets.connect(target);
        } catch (IOException e) {
            Log.debug(HostRelay.class, "a relayed connection", e);
        }
        loop.lock.lock();
        try {
            connection.attach(socket);
        } finally {
            loop.lock.unlock();
        }
    }

    private boolean hasRoom() {
        boolean room = connections.size() + closing.size() < LIMITS.connections();
        if (!room && !warned) {
            warned = true;
            Log.warn(
                    HostRelay.class,
                    "the guest has reached its limit of %d shared connections; raise the hard limit of open files (ulimit -Hn) for Queztl."
                            .formatted(LIMITS.connections()));
        }
        return room;
    }

    // ---- to the guest

    /** Carries a client of the host to a port of the guest; waits while there are too many. */
    void open(SocketChannel client, int port) throws IOException, InterruptedException {
        loop.lock.lock();
        try {
            while (!closed && !hasRoom()) {
                long _ = changed.awaitNanos(ROOM_POLL.toNanos());
            }
            if (closed) {
                client.close();
                return;
            }
            RelayConnection connection = new RelayConnection(++last | RelayFrame.OWN, parts, port);
            connections.put(connection.id, connection);
            connection.attach(client);
        } finally {
            loop.lock.unlock();
        }
    }

    private void schedule(RelayConnection connection) {
        due.add(connection);
        changed.signalAll();
    }

    private void sendAll() {
        ByteBuffer scratch = ByteBuffer.allocateDirect(RelayFrame.MAX_DATA);
        while (awaitFrame(scratch) instanceof RelayFrame frame) {
            guest.accept(frame);
        }
    }

    /** Returns null once this is closed. */
    private @Nullable RelayFrame awaitFrame(ByteBuffer scratch) {
        loop.lock.lock();
        try {
            while (!closed) {
                if (flushDue) {
                    flushDue = false;
                    return RelayFrame.of(0, RelayFrame.FLUSHED);
                }
                if (due.isEmpty()) {
                    changed.awaitUninterruptibly();
                    continue;
                }
                RelayConnection connection = due.removeFirst();
                RelayFrame frame = connection.next(scratch);
                if (connection.isOver()) {
                    connections.remove(connection.id, connection);
                } else if (frame != null) {
                    due.add(connection);
                }
                if (frame != null) {
                    return frame;
                }
            }
            return null;
        } finally {
            loop.lock.unlock();
        }
    }

    /** What has come from the guest is still delivered: see {@link ClosingSockets}. */
    @Override
    public synchronized void close() {
        loop.lock.lock();
        try {
            if (closed) {
                return;
            }
            closed = true;
            changed.signalAll();
            awaitConnects();
            connections.values().forEach(RelayConnection::close);
            closing.linger();
        } finally {
            loop.lock.unlock();
        }
        loop.close(closing::expire);
    }

    private void awaitConnects() {
        boolean interrupted = Thread.interrupted();
        try {
            for (long left = LAST_CONNECTS.toNanos();
                    left > 0
                            && connections.values().stream()
                                    .anyMatch(RelayConnection::isConnecting); ) {
                left = changed.awaitNanos(left);
            }
        } catch (InterruptedException e) {
            interrupted = true;
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
