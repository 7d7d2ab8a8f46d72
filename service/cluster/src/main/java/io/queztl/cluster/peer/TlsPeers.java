package io.queztl.cluster.peer;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.api.rpc.RpcClient;
import io.queztl.api.rpc.RpcConnection;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.tls.Identity;
import io.queztl.base.tls.MutualTls;
import io.queztl.cluster.state.Member;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Function;

/**
 * Connects to the members at the addresses, and with the fingerprints, that the cluster state
 * lists.
 */
public final class TlsPeers implements Peers, AutoCloseable {
    private final Home home;
    private final Identity identity;
    private final Function<String, Member> members;
    private final Duration usualTimeout;
    private final Map<String, Known> clients = new HashMap<>();

    private record Known(NodeAddress address, String fingerprint, RpcClient client) {}

    /**
     * Creates the clients of a node.
     *
     * @param members finds a member by name, or throws {@link CommandException}
     */
    public TlsPeers(
            Home home, Identity identity, Function<String, Member> members, Duration usualTimeout) {
        this.home = home;
        this.identity = identity;
        this.members = members;
        this.usualTimeout = usualTimeout;
    }

    /**
     * Returns a client of the daemon that has a fingerprint; the caller closes it.
     *
     * @param server what error messages call that daemon's node
     */
    public static RpcClient client(
            Home home, Identity own, String server, NodeAddress address, String fingerprint) {
        MutualTls tls = new MutualTls(own, fingerprint::equals);
        return new RpcClient(
                home,
                "%s at %s".formatted(server, address),
                timeout -> RpcConnection.over(tls.connect(address.rpc(), timeout)));
    }

    @Override
    public <T> T service(String node, Class<T> type) {
        return service(node, type, usualTimeout);
    }

    @Override
    public synchronized <T> T service(String node, Class<T> type, Duration timeout) {
        Member member = members.apply(node);
        Known known = clients.get(node);
        if (known == null
                || !known.address().equals(member.address())
                || !known.fingerprint().equals(member.fingerprint())) {
            if (known != null) {
                known.client().close();
            }
            known =
                    new Known(
                            member.address(),
                            member.fingerprint(),
                            client(
                                    home,
                                    identity,
                                    "node '%s'".formatted(node),
                                    member.address(),
                                    member.fingerprint()));
            clients.put(node, known);
        }
        return known.client().proxy(type, timeout);
    }

    @Override
    public synchronized void close() {
        clients.values().forEach(known -> known.client().close());
        clients.clear();
    }
}
