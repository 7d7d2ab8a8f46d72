package io.queztl.runner.relay;

import io.queztl.linux.Log;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;

/**
 * The host's end of a relay. What the guest's relay prints is written to this stream, by one
 * thread; a write fails if the guest breaks the protocol.
 */
final class HostRelay extends OutputStream {
    static final int MAX_CONNECTIONS = 512;

    private final Consumer<RelayFrame> guest;
    private final Targets targets;
    private final ByteBuffer received = RelayFrame.buffer(RelayFrame.HEADER + RelayFrame.MAX_DATA);
    private final Map<Integer, RelayConnection> connections = new ConcurrentHashMap<>();
    private final AtomicInteger last = new AtomicInteger();
    private final ExecutorService threads =
            Executors.newThreadPerTaskExecutor(Thread.ofVirtual().name("queztl-sockets").factory());

    /** What the guest may connect to. */
    interface Targets {
        /** Connects to the target of an {@link RelayFrame#OPEN}, which may be any number. */
        SocketChannel connect(int target) throws IOException;

        /** Receives the data of a {@link RelayFrame#PORTS}. */
        default void guestListens(ByteBuffer ports) {}
    }

    private interface Opener {
        SocketChannel open() throws IOException;
    }

    /**
     * @param guest sends a frame; any thread calls it
     */
    HostRelay(Consumer<RelayFrame> guest, Targets targets) {
        this.guest = guest;
        this.targets = targets;
    }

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
                take(frame);
            }
            received.compact();
        }
    }

    private void take(RelayFrame frame) throws IOException {
        int id = frame.connection() ^ RelayFrame.OWN;
        if (frame.kind() == RelayFrame.PORTS) {
            targets.guestListens(frame.data());
        } else if (frame.kind() == RelayFrame.OPEN) {
            int target = frame.number();
            if ((id & RelayFrame.OWN) != 0 || connections.containsKey(id)) {
                throw new IOException("a new connection has a number that is not free");
            }
            if (!start(id, () -> targets.connect(target))) {
                guest.accept(RelayFrame.of(id, RelayFrame.CLOSE));
            }
        } else if (connections.get(id) instanceof RelayConnection connection) {
            connection.take(frame);
        }
    }

    /** Carries a client of the host to a port of the guest, or closes it if there are too many. */
    void open(SocketChannel client, int port) throws IOException {
        int id = last.incrementAndGet() | RelayFrame.OWN;
        Opener announce =
                () -> {
                    guest.accept(RelayFrame.of(id, RelayFrame.OPEN, port));
                    return client;
                };
        if (!start(id, announce)) {
            client.close();
        }
    }

    private boolean start(int id, Opener opener) {
        if (connections.size() >= MAX_CONNECTIONS) {
            return false;
        }
        RelayConnection connection = new RelayConnection(id, guest);
        connections.put(id, connection);
        try {
            threads.execute(() -> carry(id, connection, opener));
            return true;
        } catch (RejectedExecutionException e) {
            return false; // closed meanwhile
        }
    }

    private void carry(int id, RelayConnection connection, Opener opener) {
        try (SocketChannel socket = opener.open()) {
            connection.carry(socket);
        } catch (IOException | InterruptedException e) {
            Log.debug(HostRelay.class, "a relayed connection", e);
        }
        guest.accept(RelayFrame.of(id, RelayFrame.CLOSE));
        connections.remove(id);
    }

    /** Closes all connections. */
    @Override
    public void close() {
        threads.shutdownNow();
    }
}
