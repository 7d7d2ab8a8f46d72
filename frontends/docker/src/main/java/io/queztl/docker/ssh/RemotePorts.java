package io.queztl.docker.ssh;

import io.queztl.base.process.ServiceLoop;
import io.queztl.linux.Log;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Semaphore;
import java.util.function.Consumer;
import org.apache.sshd.common.channel.RequestHandler;
import org.apache.sshd.common.session.ConnectionService;
import org.apache.sshd.common.util.buffer.Buffer;

/**
 * Answers {@code tcpip-forward} and its cancellation (RFC 4254, 7.1). Unlike SSHD's own handler it
 * listens on a free port: the client is on this host, where the port that it names is its own.
 */
final class RemotePorts implements RequestHandler<ConnectionService> {
    private static final int MAX_PORTS = 200;
    private static final int MAX_CHANNELS = 1000;

    private final Consumer<Map<Integer, Integer>> listener;
    private final Semaphore channels = new Semaphore(MAX_CHANNELS);

    /** By the port that the client has named; guarded by this. */
    private final Map<Integer, ServerSocket> sockets = new HashMap<>();

    RemotePorts(Consumer<Map<Integer, Integer>> listener) {
        this.listener = listener;
    }

    @Override
    public synchronized Result process(
            ConnectionService service, String request, boolean wantReply, Buffer buffer)
            throws IOException {
        boolean forward = request.equals("tcpip-forward");
        if (!forward && !request.equals("cancel-tcpip-forward")) {
            return Result.ReplyFailure;
        }
        String address = buffer.getString();
        int port = buffer.getInt();
        if (!(forward ? open(service, address, port) : cancel(port))) {
            return Result.ReplyFailure;
        }
        publish();
        return Result.ReplySuccess;
    }

    private void publish() {
        Map<Integer, Integer> all = new TreeMap<>();
        sockets.forEach((port, socket) -> all.put(port, socket.getLocalPort()));
        listener.accept(all);
    }

    private boolean open(ConnectionService service, String address, int port) throws IOException {
        if (port < 1 || port > 65_535 || sockets.containsKey(port) || sockets.size() >= MAX_PORTS) {
            return false;
        }
        ServerSocket socket = new ServerSocket(0, MAX_CHANNELS, InetAddress.ofLiteral("127.0.0.1"));
        sockets.put(port, socket);
        Thread.ofVirtual()
                .name("queztl-ssh-port")
                .start(() ->
                        ServiceLoop.run(
                                "accepting on a forwarded port",
                                () -> accept(socket, service, address, port)));
        return true;
    }

    private boolean cancel(int port) {
        ServerSocket socket = sockets.remove(port);
        if (socket == null) {
            return false;
        }
        try {
            socket.close();
        } catch (IOException e) {
            Log.debug(RemotePorts.class, "a forwarded port", e);
        }
        return true;
    }

    /** Takes the next connection; false once the port is closed. */
    private boolean accept(ServerSocket socket, ConnectionService service, String address, int port)
            throws IOException {
        Socket program;
        try {
            program = socket.accept();
        } catch (IOException e) {
            if (socket.isClosed()) {
                return false;
            }
            throw e;
        }
        if (!channels.tryAcquire()) {
            program.close();
            return true;
        }
        Thread.ofVirtual()
                .name("queztl-ssh-channel")
                .start(() -> {
                    try {
                        new ForwardedChannel(program, address, port).run(service);
                    } finally {
                        channels.release();
                    }
                });
        return true;
    }

    /** Closes all ports. */
    synchronized void close() {
        if (!sockets.isEmpty()) {
            Map.copyOf(sockets).keySet().forEach(this::cancel);
            publish();
        }
    }
}
