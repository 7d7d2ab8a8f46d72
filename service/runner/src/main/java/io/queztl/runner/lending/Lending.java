package io.queztl.runner.lending;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.api.rpc.RpcClient;
import io.queztl.api.rpc.RpcConnection;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.json.Json;
import io.queztl.base.json.RecordJson;
import io.queztl.linux.ListenAddress;
import java.io.IOException;
import java.io.InputStream;
import java.net.BindException;
import java.net.ServerSocket;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.util.Map;

/** What the two ends of a loan between members have in common. */
public final class Lending {
    private static final int MAX_TERMS = 4096;

    private Lending() {}

    /** Returns a client of this node's daemon, for a VM that borrows from other members. */
    public static RpcClient daemon(Home home, String socket) {
        UnixDomainSocketAddress address =
                UnixDomainSocketAddress.of(RuntimeFolder.of(home).path().resolve(socket));
        return new RpcClient(
                home, "this node's daemon", _ -> RpcConnection.over(SocketChannel.open(address)));
    }

    /** Reads what the daemon has written to the standard input of a lent process. */
    public static <T> T terms(Class<T> type, InputStream in) throws IOException {
        return parse(type, new String(in.readNBytes(MAX_TERMS), StandardCharsets.UTF_8));
    }

    /** Reads a record from JSON. */
    public static <T> T parse(Class<T> type, String json) throws IOException {
        try {
            if (Json.parse(json) instanceof Map<?, ?> members) {
                return RecordJson.PLAIN.read(type, members);
            }
            throw new IOException("expected a JSON object");
        } catch (Json.SyntaxException | RecordJson.ShapeException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    /** Listens on a free port of a node. */
    public static ServerSocket listen(NodeAddress node) throws IOException {
        // From the end, since migrations take the ports from the start.
        for (int port = node.lastMigrationPort(); ; port--) {
            try {
                return new ServerSocket(port, 0, ListenAddress.of(node.host()));
            } catch (BindException e) {
                if (port == node.firstMigrationPort()) {
                    throw e;
                }
            }
        }
    }
}
