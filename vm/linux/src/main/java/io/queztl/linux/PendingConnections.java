package io.queztl.linux;

import java.io.IOException;
import java.net.Socket;
import java.util.LinkedHashSet;
import java.util.SequencedSet;

/**
 * The connections of a listener that have not authenticated yet. Beyond a limit the oldest is
 * closed, so strangers can neither use up the process's threads nor keep a new client out.
 * Thread-safe.
 */
public final class PendingConnections {
    private final int limit;
    private final SequencedSet<Socket> sockets = new LinkedHashSet<>();

    /** Creates an empty set for at most so many connections. */
    public PendingConnections(int limit) {
        this.limit = limit;
    }

    /** Adds a connection that has just been accepted. */
    public synchronized void add(Socket socket) {
        if (sockets.size() == limit) {
            try {
                sockets.removeFirst().close();
            } catch (IOException e) {
                // It is closed either way.
            }
        }
        sockets.add(socket);
    }

    /** Removes a connection that has authenticated or ended. */
    public synchronized void remove(Socket socket) {
        sockets.remove(socket);
    }
}
