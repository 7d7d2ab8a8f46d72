package io.queztl.runner.relay;

import io.queztl.linux.Log;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.util.function.Consumer;

/**
 * One connection between a socket of the host and the guest's relay. One thread writes the socket
 * and owns it; a second one reads it. Frames from the guest never wait for either.
 */
final class RelayConnection {
    private final int id;
    private final Consumer<RelayFrame> guest;

    // guarded by this
    private final ByteArrayOutputStream unwritten = new ByteArrayOutputStream();
    private long guestMaySend = RelayFrame.WINDOW;
    private long room = RelayFrame.WINDOW;
    private boolean guestEnded;
    private boolean guestClosed;
    private boolean readAll;

    /**
     * @param id as in the frames to the guest
     * @param guest sends a frame
     */
    RelayConnection(int id, Consumer<RelayFrame> guest) {
        this.id = id;
        this.guest = guest;
    }

    /**
     * Takes a frame of the guest.
     *
     * @throws IOException if the guest breaks the protocol
     */
    synchronized void take(RelayFrame frame) throws IOException {
        switch (frame.kind()) {
            case RelayFrame.DATA -> {
                guestMaySend -= frame.data().remaining();
                if (guestMaySend < 0) {
                    throw new IOException("a connection has exceeded its window");
                }
                unwritten.writeBytes(frame.data().array());
            }
            case RelayFrame.MORE -> room += Integer.toUnsignedLong(frame.number());
            case RelayFrame.END -> guestEnded = true;
            case RelayFrame.CLOSE -> guestClosed = true;
            default -> throw new IOException("a frame has an unknown kind");
        }
        notifyAll();
    }

    /** Carries both directions until they have ended or the thread is interrupted. */
    void carry(SocketChannel socket) throws InterruptedException {
        Thread reader = Thread.ofVirtual().name("queztl-sockets-read").start(() -> read(socket));
        try {
            try {
                write(socket);
            } catch (IOException e) {
                // What the other end has sent before it closed is still read.
                Log.debug(RelayConnection.class, "a write to a relayed socket", e);
            }
            synchronized (this) {
                while (!readAll && !guestClosed) {
                    wait();
                }
            }
        } finally {
            reader.interrupt();
        }
    }

    private void write(SocketChannel socket) throws IOException, InterruptedException {
        int written = 0;
        for (ByteBuffer bytes = next(); bytes.hasRemaining(); bytes = next()) {
            while (bytes.hasRemaining()) {
                written += socket.write(bytes);
            }
            if (written >= RelayFrame.WINDOW / 2) {
                synchronized (this) {
                    guestMaySend += written;
                }
                guest.accept(RelayFrame.of(id, RelayFrame.MORE, written));
                written = 0;
            }
        }
        socket.shutdownOutput();
    }

    /** Waits for data of the guest; empty at its end. */
    private synchronized ByteBuffer next() throws InterruptedException {
        while (unwritten.size() == 0 && !guestEnded && !guestClosed) {
            wait();
        }
        ByteBuffer bytes = ByteBuffer.wrap(unwritten.toByteArray());
        unwritten.reset();
        return bytes;
    }

    private void read(SocketChannel socket) {
        ByteBuffer bytes = ByteBuffer.allocate(RelayFrame.MAX_DATA);
        try {
            while (socket.read(bytes.clear().limit(awaitRoom())) >= 0) {
                synchronized (this) {
                    room -= bytes.position();
                }
                guest.accept(new RelayFrame(id, RelayFrame.DATA, bytes.flip()));
            }
        } catch (IOException e) {
            Log.debug(RelayConnection.class, "a read of a relayed socket", e);
        } catch (InterruptedException e) {
            return; // the connection is over
        }
        guest.accept(RelayFrame.of(id, RelayFrame.END));
        synchronized (this) {
            readAll = true;
            notifyAll();
        }
    }

    private synchronized int awaitRoom() throws InterruptedException {
        while (room == 0) {
            wait();
        }
        return (int) Math.min(room, RelayFrame.MAX_DATA);
    }
}
