package io.queztl.daemon;

import io.queztl.api.request.Connections;
import io.queztl.api.request.RequestException;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.eclipse.jetty.io.Connection;
import org.eclipse.jetty.io.EndPoint;
import org.eclipse.jetty.server.Connector;
import org.eclipse.jetty.server.Request;

/**
 * Applies {@link Connections} to one of Jetty's connectors. TLS, HTTP and WebSocket are separate
 * connections to Jetty, so they are counted by the socket that they share.
 */
final class ConnectionGate implements Connection.Listener {
    private final Connections connections = new Connections();
    private final Map<EndPoint, Connections.Slot> slots = new ConcurrentHashMap<>();

    private ConnectionGate() {}

    /** Bounds a connector that has not been started yet. */
    static void addTo(Connector connector) {
        connector.addBean(new ConnectionGate());
    }

    /**
     * Counts a request until it is answered.
     *
     * @throws RequestException if the listener serves too many connections
     */
    static void admit(Exchange exchange, boolean authorized) throws RequestException {
        Request request = exchange.request();
        ConnectionGate gate =
                request.getConnectionMetaData().getConnector().getBean(ConnectionGate.class);
        Connections.Slot slot =
                gate.slots.get(socket(request.getConnectionMetaData().getConnection()));
        if (slot == null) {
            return; // closed meanwhile
        }
        if (!authorized) {
            slot.expectHeader();
            return;
        }
        slot.begin();
        Request.addCompletionListener(
                request,
                failure -> {
                    // A WebSocket stays active until it is closed.
                    if (!exchange.upgraded()) {
                        slot.end();
                    }
                });
    }

    /** Returns the socket below TLS. */
    static EndPoint socket(Connection connection) {
        EndPoint endPoint = connection.getEndPoint();
        while (endPoint instanceof EndPoint.Wrapper wrapper) {
            endPoint = wrapper.unwrap();
        }
        return endPoint;
    }

    @Override
    public void onOpened(Connection connection) {
        EndPoint socket = socket(connection);
        // Not computeIfAbsent: opening may close another socket, which changes the map.
        if (!slots.containsKey(socket)) {
            slots.put(socket, connections.open(socket));
        }
        releaseIfClosed(socket);
    }

    @Override
    public void onClosed(Connection connection) {
        releaseIfClosed(socket(connection));
    }

    private void releaseIfClosed(EndPoint socket) {
        Connections.Slot slot = socket.isOpen() ? null : slots.remove(socket);
        if (slot != null) {
            slot.release();
        }
    }
}
