package io.queztl.vmm.migration;

import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.Socket;

/**
 * A connection between the two sides of a migration, which buffers it and closes it.
 *
 * @param closer must unblock readers and writers at once; for TLS that is the plain socket, because
 *     closing a TLS socket waits for a blocked writer
 */
public record MigrationConnection(InputStream in, OutputStream out, Closeable closer) {
    /** Uses a connected plain socket. */
    public static MigrationConnection of(Socket socket) throws IOException {
        socket.setTcpNoDelay(true);
        return new MigrationConnection(socket.getInputStream(), socket.getOutputStream(), socket);
    }

    void close() {
        try {
            closer.close();
        } catch (IOException e) {
            // The protocol's replies decide the result; nothing depends on a clean close.
        }
    }
}
