package io.queztl.node.serve;

import io.queztl.api.cluster.Invitations;
import io.queztl.api.cluster.NodeAddress;
import io.queztl.base.Secret;
import io.queztl.base.files.Home;
import io.queztl.base.process.NodeLog;
import io.queztl.node.DaemonClient;
import io.queztl.node.LocalNode;
import io.queztl.node.serve.PeerService.Standing;
import io.queztl.store.cluster.MemberFile;
import java.io.Closeable;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;

/**
 * Founds or joins the cluster of the peers that share a secret, and invites those that come later.
 */
public final class Enrolment implements Closeable {
    private final Home home;
    private final LocalNode local;
    private final String name;
    private final NodeAddress address;
    private final List<NodeAddress> addresses;
    private final NodeLog log;
    private final Marks marks;
    private final PeerPort peers;
    private @Nullable SmallServer listener;
    private boolean peersCompared;
    private volatile boolean joining;

    /**
     * Starts nothing yet.
     *
     * @param addresses of the peers; only the first may found a cluster
     */
    public Enrolment(
            Home home,
            String name,
            NodeAddress address,
            List<NodeAddress> addresses,
            SharedSecret secret,
            NodeLog log)
            throws IOException {
        this.home = home;
        this.name = name;
        this.address = address;
        this.addresses = List.copyOf(addresses);
        this.log = log;
        local = new LocalNode(home);
        marks = new Marks(home);
        peers = new PeerPort(home, secret);
    }

    /** Takes the next step, and returns why the node is no member yet, or null. */
    public @Nullable String advance() throws IOException, InterruptedException {
        if (listener == null) {
            // A container's own name may resolve only after a while.
            listener = peers.listen(address, new Service());
        }
        if (!MemberFile.exists(home) && foundOrJoin() instanceof String obstacle) {
            return obstacle;
        }
        marks.set(Marks.MEMBER);
        return null;
    }

    /** Logs, once, the peers that are in another cluster than this one. */
    void comparePeers(String cluster) {
        if (!peersCompared) {
            peersCompared = true;
            Thread.startVirtualThread(() -> reportOtherClusters(cluster));
        }
    }

    @Override
    public void close() throws IOException {
        if (listener != null) {
            listener.close();
            listener = null;
        }
    }

    private @Nullable String foundOrJoin() throws IOException, InterruptedException {
        List<Formation.Answer> answers = peers.ask(addresses);
        switch (Formation.next(address, standing(), answers)) {
            case Formation.Wait(String reason) -> {
                return reason + ".";
            }
            case Formation.Found() -> {
                log.accept("no peer has been in a cluster; creating one.");
                local.cluster().init(name, address);
            }
            case Formation.Join(List<NodeAddress> members) ->
                    join(members.get(ThreadLocalRandom.current().nextInt(members.size())));
        }
        peersCompared = true;
        return null;
    }

    private void join(NodeAddress member) throws InterruptedException {
        joining = true;
        try {
            Secret token = peers.at(member).invite(name, address);
            local.cluster().join(token, name, address, log);
        } finally {
            joining = false;
        }
    }

    /** Volumes from two installations may have been mixed. */
    private void reportOtherClusters(String own) {
        try {
            Map<String, List<NodeAddress>> others = Formation.clusters(peers.ask(addresses));
            others.remove(own);
            if (!others.isEmpty()) {
                log.warn(
                        "the peers at %s are in another cluster; run 'queztl cluster leave --force' on the nodes that should change theirs."
                                .formatted(others.values()));
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private PeerService.Standing standing() {
        // Read first: a join that ends in between has then written the member file.
        boolean bound = joining || marks.has(Marks.MEMBER);
        MemberFile member = MemberFile.read(home);
        return new PeerService.Standing(
                member == null ? null : member.cluster(), bound, addresses.getFirst());
    }

    private final class Service implements PeerService {
        @Override
        public Standing standing() {
            return Enrolment.this.standing();
        }

        @Override
        public Secret invite(String name, NodeAddress address) throws InterruptedException {
            return new DaemonClient(home).service(Invitations.class).invite(name, address);
        }
    }
}
