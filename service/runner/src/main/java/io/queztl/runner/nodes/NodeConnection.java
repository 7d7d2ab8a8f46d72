package io.queztl.runner.nodes;

import io.queztl.api.cluster.NodeLending;
import io.queztl.api.spec.NodeLayout;
import io.queztl.base.tls.MutualTls;
import io.queztl.base.tls.TlsConnection;
import io.queztl.dsm.NodePlan;
import io.queztl.dsm.transport.UcxWire;
import io.queztl.dsm.transport.Wire;
import java.io.Closeable;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.time.Duration;

/**
 * A connection between two nodes of a distributed VM while it is set up. TLS with the VM's own key
 * authenticates both ends, whatever the transport is afterwards.
 *
 * @param node the number of the other end
 */
record NodeConnection(int node, TlsConnection tls) implements Closeable {
    /** For each step; ten JVMs may start on one small host. */
    static final Duration PATIENCE = Duration.ofMinutes(3);

    static NodeConnection connect(MutualTls key, int self, int node, NodeLending.Loan loan)
            throws IOException {
        TlsConnection tls = key.connect(new InetSocketAddress(loan.host(), loan.port()), PATIENCE);
        try {
            return greet(tls, self, node);
        } catch (IOException e) {
            tls.close();
            throw e;
        }
    }

    /** Waits for the next node. Clients without the key are ignored. */
    static NodeConnection accept(MutualTls key, ServerSocket listener) throws IOException {
        long deadline = System.nanoTime() + PATIENCE.toNanos();
        while (true) {
            Duration left = Duration.ofNanos(deadline - System.nanoTime());
            if (left.toMillis() <= 0) {
                throw new SocketTimeoutException("no node has connected");
            }
            listener.setSoTimeout((int) left.toMillis());
            Socket tcp = listener.accept();
            try {
                return greet(key.accept(tcp, left.dividedBy(3)), 0, -1);
            } catch (IOException e) {
                tcp.close();
            }
        }
    }

    /**
     * Exchanges the version and the client's number.
     *
     * @param node the server's number; -1 on the server
     */
    private static NodeConnection greet(TlsConnection tls, int self, int node) throws IOException {
        tls.tcp().setSoTimeout((int) PATIENCE.toMillis());
        tls.out().write(new byte[] {NodePlan.VERSION, (byte) self});
        byte[] other = tls.in().readNBytes(2);
        if (other.length < 2 || other[0] != NodePlan.VERSION) {
            throw new IOException("the node has refused the connection, or has another version");
        }
        return new NodeConnection(node < 0 ? other[1] & 0xff : node, tls);
    }

    /** Sends up to 64 KiB. */
    void send(byte[] message) throws IOException {
        tls.out()
                .write(
                        ByteBuffer.allocate(Character.BYTES + message.length)
                                .putChar((char) message.length)
                                .put(message)
                                .array());
    }

    byte[] receive() throws IOException {
        DataInputStream in = new DataInputStream(tls.in());
        byte[] message = new byte[in.readChar()];
        in.readFully(message);
        return message;
    }

    /** Switches to a transport; the other end does the same. */
    Wire open(NodeLayout.Transport transport) throws IOException {
        // TLS reads no further than the record that it needs, and each end has now read the last.
        Wire wire =
                switch (transport) {
                    case TLS -> new Wire(tls.in(), tls.out(), tls);
                    case TCP ->
                            new Wire(tls.tcp().getInputStream(), tls.tcp().getOutputStream(), tls);
                    case UCX ->
                            UcxWire.open(
                                    address -> {
                                        send(address);
                                        return receive();
                                    },
                                    tls.tcp());
                };
        tls.tcp().setSoTimeout(0);
        return wire;
    }

    @Override
    public void close() {
        tls.close();
    }
}
