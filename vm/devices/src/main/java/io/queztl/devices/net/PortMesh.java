package io.queztl.devices.net;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.util.ArrayList;
import java.util.List;

/**
 * One port of a {@link SwitchFolder} with its connections to all others, and the thread that reads
 * them. There is no process in the middle: the end of one VM takes nothing but its own port away.
 *
 * <p>On a connection both sides first send eight bytes that say what they are, then packets as in
 * {@link FrameStream}. Each direction has a bounded buffer.
 */
final class PortMesh implements AutoCloseable {
    /** The most other ports; about as many as a bridge of Linux has. */
    static final int MAX_PEERS = 1000;

    /** The bound of a send buffer for packets that must not be dropped. */
    static final int URGENT_BYTES = 2 * HeldPackets.MAX_BYTES;

    private static final int HELLO_BYTES = 8;
    private static final long JOIN_MILLIS = 2_000;

    /** What comes from the others, by one thread. */
    interface Owner {
        /** Another port has joined; nothing has been received from it yet. */
        default void joined(Peer peer) throws IOException {}

        /**
         * It has sent a packet, which is valid during the call.
         *
         * @throws IOException if it is to be hung up on
         */
        void received(Peer peer, ByteBuffer packet) throws IOException;

        /** It has gone, whether it was there to the end or not. */
        void left(Peer peer);
    }

    private final SwitchFolder folder;
    private final long hello;
    private final Owner owner;
    private final Selector selector;
    private final List<Peer> pending = new ArrayList<>();
    private final Thread thread;
    private volatile SwitchFolder.Port port;
    private volatile List<Peer> peers = List.of();
    private volatile boolean closed;

    /**
     * Starts to serve a port that has joined. Others that connect while the guest boots are not
     * kept waiting.
     *
     * @param hello of all ports of this kind
     * @param name of the thread
     */
    PortMesh(SwitchFolder folder, SwitchFolder.Port port, long hello, String name, Owner owner)
            throws IOException {
        this.folder = folder;
        this.port = port;
        this.hello = hello;
        this.owner = owner;
        selector = Selector.open();
        ServerSocketChannel server = port.server();
        server.configureBlocking(false);
        server.register(selector, SelectionKey.OP_ACCEPT);
        for (SocketChannel channel : port.peers()) {
            greet(channel);
        }
        thread = Thread.ofPlatform().daemon().name(name).unstarted(this::run);
    }

    /** Begins to tell the owner of the others. */
    void start() {
        thread.start();
    }

    /** The other ports. */
    List<Peer> peers() {
        return peers;
    }

    /** Sends a packet, or puts it behind others for {@link #flush}; false if there is no room. */
    boolean send(Peer peer, ByteBuffer packet) {
        return send(peer, packet, FrameStream.OUT_BYTES);
    }

    /** Like {@link #send(Peer, ByteBuffer)}, with another bound for the bytes that wait. */
    boolean send(Peer peer, ByteBuffer packet, int bound) {
        try {
            return peer.stream.add(packet, bound);
        } catch (IOException e) {
            selector.wakeup(); // which finds it broken, too
            return true;
        }
    }

    /** Sends what waits. */
    void flush() {
        List<Peer> all = peers;
        boolean left = false;
        for (int i = 0; i < all.size(); i++) {
            try {
                left |= !all.get(i).stream.flush();
            } catch (IOException e) {
                left = true;
            }
        }
        if (left) {
            selector.wakeup();
        }
    }

    /** Sends what waits for one of them, as far as that is possible now. */
    void flush(Peer peer) {
        try {
            if (!peer.stream.flush()) {
                selector.wakeup();
            }
        } catch (IOException e) {
            selector.wakeup();
        }
    }

    /** Sends a control message at once, even if packets are being dropped for lack of room. */
    void sendUrgent(Peer peer, ByteBuffer packet) {
        boolean _ = send(peer, packet, URGENT_BYTES);
        flush(peer);
    }

    /** Renames this port's socket, replacing any other of that name. */
    synchronized void rename(String name) throws IOException {
        port = folder.rename(port, name);
    }

    /** Removes this port's socket; its connections stay. */
    synchronized void unlist() {
        folder.leave(port);
    }

    private void run() {
        try {
            while (!closed) {
                for (Peer peer : peers) {
                    int write = peer.stream.backlog() ? SelectionKey.OP_WRITE : 0;
                    if (peer.key.isValid()) {
                        SelectionKey same = peer.key.interestOps(SelectionKey.OP_READ | write);
                    }
                }
                selector.select();
                for (SelectionKey key : selector.selectedKeys()) {
                    if (key.attachment() instanceof Peer peer) {
                        serve(peer);
                    } else {
                        accept();
                    }
                }
                selector.selectedKeys().clear();
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e); // the selector itself
        }
    }

    private void accept() {
        try {
            SocketChannel channel = port.server().accept();
            if (channel == null) {
                return;
            }
            if (peers.size() + pending.size() >= MAX_PEERS) {
                channel.close();
            } else {
                greet(channel);
            }
        } catch (IOException e) {
            // Gone before it was accepted.
        }
    }

    /** Sends the hello and waits for the other's. */
    private void greet(SocketChannel channel) throws IOException {
        try {
            channel.configureBlocking(false);
            ByteBuffer bytes = ByteBuffer.allocate(HELLO_BYTES).putLong(hello).flip();
            if (channel.write(bytes) != HELLO_BYTES) {
                throw new ClosedChannelException();
            }
            pending.add(new Peer(channel, selector));
        } catch (IOException e) {
            channel.close();
        }
    }

    private void serve(Peer peer) {
        try {
            if (!peer.greeted) {
                welcome(peer);
                return;
            }
            flush(peer); // a peer that has just left may still have packets to be read
            if (!peer.stream.read()) {
                throw new ClosedChannelException();
            }
            for (ByteBuffer p = peer.stream.next(); p != null; p = peer.stream.next()) {
                owner.received(peer, p);
            }
        } catch (IOException e) {
            remove(peer);
        }
    }

    private void welcome(Peer peer) throws IOException {
        if (peer.stream.channel().read(peer.hello) < 0) {
            throw new ClosedChannelException();
        }
        if (peer.hello.hasRemaining()) {
            return;
        }
        if (peer.hello.getLong(0) != hello) {
            throw new IOException("the peer speaks another protocol");
        }
        peer.greeted = true;
        pending.remove(peer);
        owner.joined(peer);
        List<Peer> more = new ArrayList<>(peers);
        more.add(peer);
        peers = List.copyOf(more);
    }

    private void remove(Peer peer) {
        peer.stream.close();
        pending.remove(peer);
        // Notify the owner first, so that a thread that sees the peer gone no longer unicasts to
        // it.
        owner.left(peer);
        List<Peer> fewer = new ArrayList<>(peers);
        if (fewer.remove(peer)) {
            peers = List.copyOf(fewer);
        }
    }

    @Override
    public void close() {
        closed = true;
        unlist();
        selector.wakeup();
        if (thread.getState() != Thread.State.NEW) {
            try {
                thread.join(JOIN_MILLIS);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
        for (Peer peer : peers) {
            peer.stream.close();
        }
        for (Peer peer : pending) {
            peer.stream.close();
        }
        try {
            selector.close();
        } catch (IOException e) {
            // It is gone either way.
        }
    }

    /** Another port. */
    static final class Peer {
        private final FrameStream stream;
        private final SelectionKey key;
        private final ByteBuffer hello = ByteBuffer.allocate(HELLO_BYTES);
        private boolean greeted;

        private Peer(SocketChannel channel, Selector selector) throws IOException {
            stream = new FrameStream(channel, true);
            key = channel.register(selector, SelectionKey.OP_READ, this);
        }
    }
}
