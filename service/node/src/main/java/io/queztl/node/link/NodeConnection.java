package io.queztl.node.link;

import io.queztl.base.tls.TlsConnection;
import io.queztl.devices.net.Uplink;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The connection to the link of one other node, through all its reconnections. Both sides send
 * {@link #HELLO}, then the frames of {@link FrameQueue}; an empty one is a heartbeat.
 */
final class NodeConnection implements AutoCloseable {
    /** "QZLK" and a version. */
    static final long HELLO = 0x515a_4c4b_0000_0001L;

    private static final int HEARTBEAT_MILLIS = 1_000;
    private static final int BUFFER_BYTES = 64 << 10;

    /** What happens on the connections. The calls for one node do not overlap. */
    interface Events {
        void connected(String node);

        /**
         * @param packet valid during the call
         * @throws IOException to disconnect the node
         */
        void received(String node, long network, ByteBuffer packet) throws IOException;

        void disconnected(String node);

        void removed(String node);
    }

    private record Session(TlsConnection tls, FrameQueue queue) {}

    private final String node;
    private final Events events;
    private final ProblemLog problems;

    /** Held while a connection is served. */
    private final Object serving = new Object();

    private @Nullable TlsConnection newest; // guarded by this
    private volatile @Nullable Session session;
    private volatile boolean closed;

    NodeConnection(String node, Events events, ProblemLog problems) {
        this.node = node;
        this.events = events;
        this.problems = problems;
    }

    boolean isClosed() {
        return closed;
    }

    /** See {@link Uplink.Nodes#send}. */
    boolean send(long network, ByteBuffer packet, boolean urgent) {
        Session now = session;
        if (now == null) {
            return false;
        }
        boolean queued = now.queue.add(network, packet, urgent);
        if (urgent && !queued) {
            now.tls.close(); // all claims are sent again on the next connection
        }
        return queued;
    }

    /**
     * Serves a connection until it ends. It replaces an earlier one, whose end the other node may
     * have noticed first.
     *
     * @param silenceMillis after which the other node counts as lost
     */
    void serve(TlsConnection tls, int silenceMillis) {
        replace(tls);
        synchronized (serving) {
            Session now = new Session(tls, new FrameQueue());
            Thread writer =
                    Thread.ofPlatform().daemon().name("queztl-link-out").start(() -> write(now));
            try (tls) {
                tls.tcp().setSoTimeout(silenceMillis);
                read(now);
            } catch (EOFException e) {
                failed("it has closed the connection");
            } catch (IOException e) {
                failed(e.getMessage());
            } finally {
                writer.interrupt();
                if (session != null) {
                    session = null;
                    events.disconnected(node);
                }
            }
        }
    }

    private synchronized void replace(TlsConnection tls) {
        if (newest != null) {
            newest.close();
        }
        newest = tls;
        if (closed) {
            tls.close();
        }
    }

    /** Logs why there is no connection. */
    void failed(@Nullable String reason) {
        if (!closed) {
            problems.report(subject(), "%s is down: %s".formatted(subject(), reason));
        }
    }

    private String subject() {
        return "the connection to node '%s'".formatted(node);
    }

    private void read(Session now) throws IOException {
        DataInputStream in =
                new DataInputStream(new BufferedInputStream(now.tls.in(), BUFFER_BYTES));
        if (in.readLong() != HELLO) {
            throw new IOException("it speaks another protocol");
        }
        problems.solved(subject());
        session = now;
        events.connected(node);
        byte[] packet = new byte[Uplink.MAX_BYTES];
        while (!closed) {
            int length = in.readInt();
            long network = in.readLong();
            if (length < 0 || length > packet.length) {
                throw new IOException("it has sent a frame of %d bytes".formatted(length));
            }
            if (length > 0) {
                in.readFully(packet, 0, length);
                events.received(node, network, ByteBuffer.wrap(packet, 0, length));
            }
        }
    }

    private static void write(Session now) {
        byte[] heartbeat = new byte[FrameQueue.HEADER];
        try (TlsConnection tls = now.tls) {
            DataOutputStream out =
                    new DataOutputStream(new BufferedOutputStream(tls.out(), BUFFER_BYTES));
            out.writeLong(HELLO);
            while (true) {
                if (now.queue.isEmpty()) {
                    out.flush();
                }
                out.write(Objects.requireNonNullElse(now.queue.poll(HEARTBEAT_MILLIS), heartbeat));
            }
        } catch (IOException | InterruptedException e) {
            // The reader finds the connection closed, and reports it.
        }
    }

    /** Ends the connection for good, and waits until it is no longer served. */
    @Override
    public void close() {
        synchronized (this) {
            closed = true;
            if (newest != null) {
                newest.close();
            }
        }
        synchronized (serving) {
            session = null;
        }
    }
}
