package io.queztl.dsm.transport;

import io.queztl.linux.UcxStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.Socket;
import org.jspecify.annotations.Nullable;

/** A {@link Wire} through UCX. An authenticated TCP connection sets it up, and shows its end. */
public final class UcxWire {
    /** Exchanges the two ends' addresses over the authenticated connection. */
    @FunctionalInterface
    public interface Exchange {
        /** Sends this end's address, and returns the other's. */
        byte[] swap(byte[] address) throws IOException;
    }

    private UcxWire() {}

    /** Returns why this process cannot use UCX, or null if it can. */
    public static @Nullable String problem() {
        return UcxStream.problem();
    }

    /**
     * Opens one end.
     *
     * @param tcp carries nothing after the exchange; it is closed with the wire
     */
    public static Wire open(Exchange exchange, Socket tcp) throws IOException {
        UcxStream stream = new UcxStream();
        stream.connect(exchange.swap(stream.address()));
        tcp.setSoTimeout(0);
        Thread.ofPlatform()
                .daemon()
                .name("queztl-node-watch")
                .start(() -> {
                    try (stream) {
                        int _ = tcp.getInputStream().read();
                    } catch (IOException e) {
                        // The stream's reader reports the end.
                    }
                });
        return new Wire(input(stream), output(stream), tcp);
    }

    private static InputStream input(UcxStream stream) {
        return new InputStream() {
            @Override
            public int read() throws IOException {
                byte[] one = new byte[1];
                return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
            }

            @Override
            public int read(byte[] target, int start, int length) throws IOException {
                return length == 0 ? 0 : stream.read(target, start, length);
            }
        };
    }

    private static OutputStream output(UcxStream stream) {
        return new OutputStream() {
            @Override
            public void write(int value) throws IOException {
                write(new byte[] {(byte) value}, 0, 1);
            }

            @Override
            public void write(byte[] source, int start, int length) throws IOException {
                stream.write(source, start, length);
            }
        };
    }
}
