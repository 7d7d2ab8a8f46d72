package io.queztl.node.serve;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.api.rpc.RpcClient;
import io.queztl.api.rpc.RpcConnection;
import io.queztl.api.rpc.RpcServer;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.tls.Identity;
import io.queztl.base.tls.MutualTls;
import io.queztl.base.tls.TlsConnection;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Stream;

/**
 * Both ends of the connections to a {@link PeerService}, on the last of a node's ports. TLS accepts
 * any key here; the {@link SharedSecret} is proved in both directions before the first call.
 */
final class PeerPort {
    private static final Duration TIMEOUT = Duration.ofSeconds(15);
    private static final int MAX_ADDRESSES = 64;

    private final Home home;
    private final SharedSecret secret;
    private final Identity identity = Identity.generate();
    private final MutualTls tls = new MutualTls(identity, _ -> true);

    PeerPort(Home home, SharedSecret secret) {
        this.home = home;
        this.secret = secret;
    }

    /** Starts to serve; migrations skip the port while it is taken. */
    SmallServer listen(NodeAddress own, PeerService service) throws IOException {
        RpcServer server = new RpcServer(home);
        server.add(PeerService.class, service);
        return new SmallServer(
                socketOf(own),
                "peers",
                socket -> {
                    TlsConnection connection = tls.accept(socket, TIMEOUT);
                    secret.proveAsServer(connection, identity);
                    server.serve(RpcConnection.over(connection), () -> true);
                });
    }

    private static InetSocketAddress socketOf(NodeAddress node) {
        return new InetSocketAddress(node.host(), node.lastMigrationPort());
    }

    /** Returns the service of a node; each call has a connection of its own. */
    PeerService at(NodeAddress node) {
        RpcClient client = new RpcClient(home, "the peer " + node, limit -> connect(node, limit));
        client.close();
        return client.proxy(PeerService.class, TIMEOUT);
    }

    private RpcConnection connect(NodeAddress node, Duration limit) throws IOException {
        TlsConnection connection = tls.connect(socketOf(node), limit);
        try {
            connection.tcp().setSoTimeout(Math.toIntExact(limit.toMillis()));
            secret.proveAsClient(connection, identity);
            connection.tcp().setSoTimeout(0);
            return RpcConnection.over(connection);
        } catch (IOException e) {
            connection.close();
            throw e;
        }
    }

    /** Asks the nodes at all addresses of the peers' names, at the same time. */
    List<Formation.Answer> ask(List<NodeAddress> peers) throws InterruptedException {
        List<Callable<Formation.Answer>> questions = new ArrayList<>();
        for (NodeAddress peer : peers) {
            try {
                for (NodeAddress node : resolve(peer)) {
                    questions.add(() -> ask(peer, node));
                }
            } catch (UnknownHostException e) {
                questions.add(() -> new Formation.Silent(peer, "its name does not resolve"));
            }
        }
        List<Formation.Answer> answers = new ArrayList<>();
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            for (Future<Formation.Answer> answer : threads.invokeAll(questions)) {
                answers.add(answer.resultNow());
            }
        }
        return answers;
    }

    /**
     * A node listens only on the first address of its name, so the other IP version is left out.
     */
    private static List<NodeAddress> resolve(NodeAddress peer) throws UnknownHostException {
        InetAddress[] all = InetAddress.getAllByName(peer.host());
        return Stream.of(all)
                .filter(each -> each.getAddress().length == all[0].getAddress().length)
                .limit(MAX_ADDRESSES)
                .map(each -> new NodeAddress(each.getHostAddress(), peer.port()))
                .toList();
    }

    private Formation.Answer ask(NodeAddress peer, NodeAddress node) {
        try {
            return new Formation.Reply(node, at(node).standing());
        } catch (CommandException e) {
            Throwable reason = Objects.requireNonNullElse(e.getCause(), e);
            return new Formation.Silent(peer, String.valueOf(reason.getMessage()));
        }
    }
}
