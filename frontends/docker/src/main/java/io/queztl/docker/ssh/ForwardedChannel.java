package io.queztl.docker.ssh;

import io.queztl.linux.Log;
import java.io.IOException;
import java.io.InputStream;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import org.apache.sshd.client.channel.AbstractClientChannel;
import org.apache.sshd.client.future.DefaultOpenFuture;
import org.apache.sshd.client.future.OpenFuture;
import org.apache.sshd.common.SshConstants;
import org.apache.sshd.common.session.ConnectionService;
import org.apache.sshd.common.util.buffer.Buffer;

/**
 * One connection to a forwarded port, as a {@code forwarded-tcpip} channel (RFC 4254, 7.2). Each
 * direction has a thread and ends by itself, so half-closes pass through.
 *
 * <p>Nothing may follow our CLOSE (RFC 4254, 5.3); Testcontainers' client drops the whole session
 * if something does. So CLOSE is sent only after both threads have finished, even when it answers
 * the client's.
 */
final class ForwardedChannel extends AbstractClientChannel {
    private static final int CHUNK = 16 << 10;
    private static final Duration OPEN_TIME = Duration.ofMinutes(2);
    private static final Duration WINDOW_POLL = Duration.ofSeconds(1);
    private static final byte[] END = {};

    private final Socket program;
    private final String address;
    private final int port;

    /** What the client has sent; the channel's window bounds it. */
    private final BlockingQueue<byte[]> received = new LinkedBlockingQueue<>();

    /** The client has sent CLOSE, or its session is gone. */
    private final CompletableFuture<Boolean> clientClosed = new CompletableFuture<>();

    /**
     * @param address as the client named it in its request; the port likewise
     */
    ForwardedChannel(Socket program, String address, int port) {
        super("forwarded-tcpip");
        this.program = program;
        this.address = address;
        this.port = port;
    }

    /** Opens the channel, and relays until both directions have ended. */
    void run(ConnectionService service) {
        addCloseFutureListener(future -> handleClose());
        CompletableFuture<Boolean> sent = CompletableFuture.completedFuture(true);
        try (program) {
            program.setTcpNoDelay(true);
            service.registerChannel(this);
            open().verify(OPEN_TIME);
            sent = CompletableFuture.supplyAsync(this::sendAll, Thread::startVirtualThread);
            receiveAll();
            CompletableFuture.anyOf(sent, clientClosed).join();
        } catch (IOException | IllegalStateException e) {
            Log.debug(ForwardedChannel.class, "a forwarded connection", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        sent.join();
        finish(service);
    }

    private void finish(ConnectionService service) {
        if (!opened.get()) {
            close(true);
            service.unregisterChannel(this);
            return;
        }
        close(false);
        clientClosed.join();
        try {
            super.handleClose();
        } catch (IOException e) {
            Log.debug(ForwardedChannel.class, "a forwarded connection", e);
        }
    }

    private void receiveAll() throws IOException, InterruptedException {
        for (byte[] data = received.take(); data != END; data = received.take()) {
            program.getOutputStream().write(data);
            if (!clientClosed.isDone()) {
                getLocalWindow().release(data.length);
            }
        }
        program.shutdownOutput();
    }

    /** Returns whether all was sent. */
    private boolean sendAll() {
        byte[] data = new byte[CHUNK];
        try {
            InputStream in = program.getInputStream();
            for (int n = in.read(data); n >= 0; n = in.read(data)) {
                send(data, n);
            }
            if (!clientClosed.isDone()) {
                sendEof();
            }
            return true;
        } catch (IOException | InterruptedException | IllegalStateException e) {
            Log.debug(ForwardedChannel.class, "a forwarded connection", e);
            received.add(END);
            return false;
        }
    }

    private void send(byte[] data, int length) throws IOException, InterruptedException {
        int done = 0;
        while (done < length && !clientClosed.isDone() && !program.isClosed()) {
            long room;
            try {
                room = getRemoteWindow().waitForSpace(WINDOW_POLL);
            } catch (SocketTimeoutException e) {
                continue;
            }
            int n =
                    (int)
                            Math.min(
                                    length - done,
                                    Math.min(room, getRemoteWindow().getPacketSize()));
            getRemoteWindow().consume(n);
            Buffer packet =
                    getSession().createBuffer(SshConstants.SSH_MSG_CHANNEL_DATA, n + Long.BYTES);
            packet.putUInt(getRecipient());
            packet.putBytes(data, done, n);
            writePacket(packet).verify();
            done += n;
        }
    }

    @Override
    public synchronized OpenFuture open() throws IOException {
        openFuture = new DefaultOpenFuture(this, futureLock);
        Buffer packet = getSession().createBuffer(SshConstants.SSH_MSG_CHANNEL_OPEN);
        packet.putString(getChannelType());
        packet.putUInt(getChannelId());
        packet.putUInt(getLocalWindow().getSize());
        packet.putUInt(getLocalWindow().getPacketSize());
        packet.putString(address);
        packet.putUInt(port);
        packet.putString(program.getInetAddress().getHostAddress());
        packet.putUInt(program.getPort());
        writePacket(packet);
        return openFuture;
    }

    @Override
    protected void doOpen() {
        // The thread that waits in run starts the relay.
    }

    @Override
    protected void doWriteData(byte[] data, int offset, long length) {
        if (length > 0) {
            received.add(Arrays.copyOfRange(data, offset, offset + (int) length));
        }
    }

    @Override
    public void handleEof() throws IOException {
        super.handleEof();
        received.add(END);
    }

    @Override
    public void handleClose() {
        clientClosed.complete(true);
        received.add(END);
    }
}
