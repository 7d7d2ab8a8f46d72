package io.queztl.base.tls;

import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.Socket;

/**
 * An established connection of {@link MutualTls}. One thread may read while another writes. The
 * streams are not buffered, and each write makes at least one TLS record.
 *
 * @param tcp the socket below TLS, for addresses and {@link Socket#setSoTimeout}
 * @param peer the fingerprint of the other side
 */
public record TlsConnection(Socket tcp, InputStream in, OutputStream out, String peer)
        implements Closeable {
    /**
     * Closes the TCP socket. Unlike closing TLS this never blocks, and it wakes blocked readers and
     * writers.
     */
    @Override
    public void close() {
        try {
            tcp.close();
        } catch (IOException e) {
            // The socket is closed anyway.
        }
    }
}
