package io.queztl.runner.relay;

import io.queztl.devices.net.user.ChunkPool;
import io.queztl.devices.net.user.ClosingSockets;
import io.queztl.devices.net.user.HostLoop;
import io.queztl.devices.net.user.StreamBuffer;
import io.queztl.linux.ForeignErrors;
import io.queztl.linux.Log;
import java.io.IOException;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.SocketChannel;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One connection between a socket of the host and the guest's relay. It never blocks, and keeps no
 * frames for the guest: {@link #next} makes each when it can be sent. Guarded by the loop's lock.
 */
final class RelayConnection implements HostLoop.Handler {
    /** More than the two sockets of a connection within the guest hold. */
    private static final int LAST_BYTES = 16 << 20;

    /**
     * What the connections of a relay share.
     *
     * @param due is called when a connection may have a frame for the guest
     */
    record Parts(
            HostLoop loop, ChunkPool pool, ClosingSockets closing, Consumer<RelayConnection> due) {}

    /** As in the frames to the guest. */
    final int id;

    private final Parts parts;
    private final StreamBuffer unwritten;
    private @Nullable SelectionKey key;
    private @Nullable Integer unannounced;
    private int guestMaySend = RelayFrame.WINDOW;
    private int granted;
    private long room = RelayFrame.WINDOW;
    private boolean guestLast;
    private boolean guestEnded;
    private boolean guestClosed;
    private boolean readable;
    private boolean readAll;
    private boolean shut;

    /** Nothing can be written to the socket. */
    private boolean broken;

    /** The end of what is read from it is no orderly one. */
    private boolean reset;

    private boolean sentLast;
    private boolean over;

    /**
     * @param port of the guest, for a client of the host; null if the guest has opened it
     */
    RelayConnection(int id, Parts parts, @Nullable Integer port) {
        this.id = id;
        this.parts = parts;
        unannounced = port;
        unwritten = new StreamBuffer(parts.pool(), RelayFrame.WINDOW);
    }

    /** Whether it has given up its socket, and has no more frames. */
    boolean isOver() {
        return over;
    }

    /** Whether it still waits for {@link #attach}. */
    boolean isConnecting() {
        return key == null && !broken;
    }

    /** Gives it its socket; null if that could not be connected. */
    void attach(@Nullable SocketChannel socket) {
        try {
            if (socket != null && !broken) {
                // If this process dies, the peer must not take a part for the whole.
                socket.setOption(StandardSocketOptions.SO_LINGER, 0);
                key = parts.loop().register(socket, 0, this);
                write();
            }
        } catch (IOException e) {
            Log.debug(RelayConnection.class, "a relayed socket", e);
        }
        if (key == null) {
            if (socket != null) {
                parts.loop().close(socket);
            }
            fail();
        }
        changed();
    }

    /**
     * Takes a frame of the guest.
     *
     * @throws IOException if the guest breaks the protocol
     */
    void take(RelayFrame frame) throws IOException {
        switch (frame.kind()) {
            case RelayFrame.DATA -> takeData(frame.data());
            case RelayFrame.MORE -> room += Integer.toUnsignedLong(frame.number());
            case RelayFrame.END -> guestEnded = true;
            case RelayFrame.CLOSE -> guestClosed = true;
            case RelayFrame.LAST -> {
                guestLast = true;
                unwritten.widen(LAST_BYTES);
            }
            default -> throw new IOException("a frame has an unknown kind");
        }
        write();
        changed();
    }

    private void takeData(ByteBuffer data) throws IOException {
        int bytes = data.remaining();
        guestMaySend -= bytes;
        if (guestMaySend < 0) {
            throw new IOException("a connection has exceeded its window");
        }
        if (broken || guestEnded || guestClosed) {
            return;
        }
        int kept = unwritten.put(0, data, data.position(), bytes);
        unwritten.extend(kept);
        if (kept < bytes) {
            Log.warn(
                    RelayConnection.class,
                    "a shared connection is reset, because too many peers do not read the guest's data.");
            broken = reset = readAll = true;
        }
    }

    @Override
    public void ready(SelectionKey ready) {
        readable |= ready.isReadable();
        if (ready.isWritable()) {
            write();
            // A writable socket takes a window, so a peer that stalls holds no memory here.
            grant(unwritten.size() == 0);
        }
        changed();
    }

    private void write() {
        if (key == null || broken) {
            return;
        }
        SocketChannel socket = (SocketChannel) key.channel();
        try {
            unwritten.write(socket);
            if (guestEnded && !shut && unwritten.size() == 0) {
                shut = true;
                socket.setOption(StandardSocketOptions.SO_LINGER, -1).shutdownOutput();
            }
        } catch (IOException e) {
            // What the other end has sent before it closed is still read.
            broken = true;
            reset |= !ForeignErrors.isBrokenPipe(e);
            unwritten.close();
        }
    }

    private boolean owesWindow() {
        return !guestEnded && guestMaySend + granted <= RelayFrame.WINDOW / 2;
    }

    private void grant(boolean hasRoom) {
        if (hasRoom && owesWindow()) {
            granted = RelayFrame.WINDOW - guestMaySend;
        }
    }

    private void fail() {
        broken = reset = readAll = true;
        unwritten.close();
    }

    private void changed() {
        grant(guestLast && unwritten.space() >= RelayFrame.WINDOW && !parts.pool().scarce());
        watch();
        parts.due().accept(this);
    }

    private void watch() {
        if (key != null) {
            boolean writes = !broken && (unwritten.size() > 0 || owesWindow());
            parts.loop()
                    .interest(
                            key,
                            (readable || readAll ? 0 : SelectionKey.OP_READ)
                                    | (writes ? SelectionKey.OP_WRITE : 0));
        }
    }

    /**
     * Returns its next frame for the guest; null if it has none for now.
     *
     * @param scratch takes the frame's data
     */
    @Nullable RelayFrame next(ByteBuffer scratch) {
        if (over || isConnecting()) {
            return null;
        }
        if (unannounced instanceof Integer port) {
            unannounced = null;
            return RelayFrame.of(id, RelayFrame.OPEN, port);
        }
        if (guestClosed) {
            close();
            return null;
        }
        if (granted > 0) {
            RelayFrame more = RelayFrame.of(id, RelayFrame.MORE, granted);
            guestMaySend += granted;
            granted = 0;
            return more;
        }
        if (broken && !sentLast && !readAll) {
            sentLast = true;
            return RelayFrame.of(id, RelayFrame.LAST);
        }
        RelayFrame read = read(scratch);
        if (read == null && (broken ? readAll || guestLast : readAll && shut)) {
            close();
            return RelayFrame.of(id, RelayFrame.CLOSE);
        }
        return read;
    }

    private @Nullable RelayFrame read(ByteBuffer scratch) {
        if (key == null || !readable || readAll || room == 0 || guestLast) {
            return null;
        }
        try {
            scratch.clear().limit((int) Math.min(room, RelayFrame.MAX_DATA));
            int n = ((SocketChannel) key.channel()).read(scratch);
            if (n > 0) {
                room -= n;
                return new RelayFrame(id, RelayFrame.DATA, scratch.flip());
            }
            readAll = n < 0;
        } catch (IOException e) {
            Log.debug(RelayConnection.class, "a read of a relayed socket", e);
            fail();
        }
        readable = false;
        watch();
        return readAll && !reset ? RelayFrame.of(id, RelayFrame.END) : null;
    }

    /** The host's peer still receives the guest's data, and then its end or a reset. */
    void close() {
        if (over) {
            return;
        }
        over = true;
        if (key == null) {
            fail();
        } else {
            parts.closing().add(key, unwritten, guestEnded && !broken);
        }
    }
}
