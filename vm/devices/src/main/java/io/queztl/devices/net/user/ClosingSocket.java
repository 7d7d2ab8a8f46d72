package io.queztl.devices.net.user;

import io.queztl.linux.InetSocket;
import java.io.IOException;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.SocketChannel;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The host's socket of a connection that the guest no longer has, until the peer has received all
 * that was acknowledged to the guest. Closing it earlier could lose those bytes: Linux discards
 * what it has not sent when it resets a connection, as it also does if data comes to a closed
 * socket. Guarded by the stack's lock.
 */
final class ClosingSocket implements HostLoop.Lingering {
    /** A peer that only writes must learn at last that its data goes nowhere. */
    private static final long MOST_DISCARDED = 64 << 20;

    /** When it is given up. */
    final long deadline;

    private final HostLoop loop;
    private final SelectionKey key;
    private final SocketChannel channel;
    private final StreamBuffer rest;
    private final ByteBuffer scratch;
    private final boolean orderly;
    private @Nullable InetSocket socket;
    private boolean shut;
    private boolean inputEnded;
    private long discarded;

    /** See {@link ClosingSockets#add}. */
    ClosingSocket(
            HostLoop loop,
            SelectionKey key,
            StreamBuffer rest,
            ByteBuffer scratch,
            boolean orderly,
            long deadline) {
        this.loop = loop;
        this.key = key;
        this.rest = rest;
        this.scratch = scratch;
        this.orderly = orderly;
        this.deadline = deadline;
        channel = (SocketChannel) key.channel();
    }

    /** Begins to deliver. */
    void start() {
        key.attach(this);
        try {
            // If this process ends early, the peer must not take a part for the whole.
            channel.setOption(StandardSocketOptions.SO_LINGER, 0);
            ready(key);
        } catch (IOException e) {
            close();
        }
    }

    @Override
    public void ready(SelectionKey ready) {
        try {
            rest.write(channel);
            if (orderly && !shut && rest.size() == 0) {
                shut = true;
                channel.setOption(StandardSocketOptions.SO_LINGER, -1).shutdownOutput();
            }
            // The peer may not read before it has written.
            int n = inputEnded ? -1 : channel.read(scratch.clear());
            inputEnded = n < 0;
            discarded += Math.max(n, 0);
        } catch (IOException e) {
            close();
            return;
        }
        if (shut && inputEnded || discarded > MOST_DISCARDED) {
            close();
        } else {
            loop.interest(
                    key,
                    (inputEnded ? 0 : SelectionKey.OP_READ)
                            | (rest.size() > 0 ? SelectionKey.OP_WRITE : 0));
        }
    }

    /** Closes it if the peer has acknowledged everything, for which Linux has no event. */
    void check(Supplier<Map<InetSocket.Ends, InetSocket>> connected) {
        if (isClosed() || rest.size() > 0) {
            return;
        }
        try {
            if (socket == null) {
                socket = connected.get().get(InetSocket.Ends.of(channel));
            }
            if (socket == null || !socket.isSending()) {
                close();
            }
        } catch (IOException e) {
            close();
        }
    }

    boolean isClosed() {
        return !channel.isOpen();
    }

    /** Whether the host's kernel would not deliver everything after this process has ended. */
    boolean needsProcess() {
        return !shut && !isClosed();
    }

    void close() {
        loop.close(channel);
        rest.close();
    }
}
