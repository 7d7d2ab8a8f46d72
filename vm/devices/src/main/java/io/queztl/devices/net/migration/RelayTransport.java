package io.queztl.devices.net.migration;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.net.Socket;

/** Encrypts the connections to an anchor, and admits only processes that have its key. */
public interface RelayTransport {
    /**
     * An authenticated connection.
     *
     * @param socket the TCP connection under the encryption
     */
    record Streams(Socket socket, InputStream in, OutputStream out) {}

    /** Connects to an anchor, within a time limit. */
    Streams connect(InetSocketAddress anchor, String key) throws IOException;

    /** Performs the anchor's side of the handshake, within a time limit. */
    Streams accept(Socket socket, String key) throws IOException;
}
