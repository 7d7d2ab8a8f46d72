package io.queztl.api.rpc;

import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Function;

/**
 * Carries an {@link RpcConnection} in the binary messages of a WebSocket, at either of its ends.
 */
public final class MessagePipe {
    private static final int MESSAGE_BYTES = 1 << 16;
    private static final byte[] END = new byte[0];

    private final Function<ByteBuffer, CompletableFuture<?>> sender;
    private final Runnable demand;
    private final BlockingQueue<byte[]> received = new LinkedBlockingQueue<>();

    /**
     * Creates a pipe.
     *
     * @param sender sends one message
     * @param demand requests one message; a slow reader thus holds the other end back
     */
    public MessagePipe(Function<ByteBuffer, CompletableFuture<?>> sender, Runnable demand) {
        this.sender = sender;
        this.demand = demand;
    }

    /** Takes a message that was requested. */
    public void receive(ByteBuffer message) {
        byte[] bytes = new byte[message.remaining()];
        message.get(bytes);
        if (bytes.length == 0) {
            demand.run();
        } else {
            received.add(bytes);
        }
    }

    /** Ends the input after the messages that have arrived. */
    public void end() {
        received.add(END);
    }

    /** Returns the one connection over this pipe; closing it calls {@code disconnect}. */
    public RpcConnection connection(Runnable disconnect) {
        return new RpcConnection(
                new Input(),
                new Output(),
                () -> {
                    end();
                    disconnect.run();
                });
    }

    private final class Input extends InputStream {
        private ByteBuffer current = ByteBuffer.allocate(0);
        private boolean ended;

        private boolean fill() throws InterruptedIOException {
            if (!ended && !current.hasRemaining()) {
                demand.run();
                try {
                    current = ByteBuffer.wrap(received.take());
                } catch (InterruptedException e) {
                    Thread.currentThread().interrupt();
                    throw new InterruptedIOException();
                }
                ended = !current.hasRemaining();
            }
            return !ended;
        }

        @Override
        public int read() throws IOException {
            return fill() ? current.get() & 0xff : -1;
        }

        @Override
        public int read(byte[] target, int offset, int length) throws IOException {
            if (!fill()) {
                return -1;
            }
            int count = Math.min(length, current.remaining());
            current.get(target, offset, count);
            return count;
        }
    }

    private final class Output extends OutputStream {
        @Override
        public void write(int value) throws IOException {
            write(new byte[] {(byte) value});
        }

        @Override
        public void write(byte[] bytes, int offset, int length) throws IOException {
            try {
                for (int done = 0; done < length; done += MESSAGE_BYTES) {
                    sender.apply(
                                    ByteBuffer.wrap(
                                            bytes,
                                            offset + done,
                                            Math.min(MESSAGE_BYTES, length - done)))
                            .join();
                }
            } catch (CompletionException e) {
                throw new IOException("the connection was closed", e);
            }
        }
    }
}
