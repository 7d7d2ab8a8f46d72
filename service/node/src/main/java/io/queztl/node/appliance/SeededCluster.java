package io.queztl.node.appliance;

import io.queztl.api.access.TokenInfo;
import io.queztl.api.cluster.NodeAddress;
import io.queztl.base.Secret;
import io.queztl.base.files.Home;
import io.queztl.base.process.NodeLog;
import io.queztl.linux.DurableFiles;
import io.queztl.node.LocalNode;
import io.queztl.node.serve.Enrolment;
import io.queztl.node.serve.SharedSecret;
import io.queztl.store.cluster.MemberFile;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Makes an appliance a member of its seed's cluster, once: a node that has left it stays out. */
public final class SeededCluster implements Closeable {
    private final Home home;
    private final Seed seed;
    private final Path marks;
    private final NodeLog log;
    private @Nullable Enrolment enrolment;

    /**
     * Starts nothing yet.
     *
     * @param marks the folder that records which settings have been applied
     */
    public SeededCluster(Home home, Seed seed, Path marks, NodeLog log) {
        this.home = home;
        this.seed = seed;
        this.marks = marks;
        this.log = log;
    }

    /**
     * Takes the next step, and returns why the node is no member yet, or null.
     *
     * @param host the machine's address
     */
    public @Nullable String advance(String name, String host)
            throws IOException, InterruptedException {
        Secret token = seed.secret(SeedKey.CLUSTER_TOKEN);
        Secret secret = token == null ? seed.secret(SeedKey.CLUSTER_SECRET) : token;
        if (secret == null) {
            return null;
        }
        Path joined = marks.resolve("cluster-" + TokenInfo.hash(secret));
        boolean member = MemberFile.exists(home);
        if (!member && Files.exists(joined)) {
            close();
            return null;
        }
        if (token == null) {
            if (enrolment == null) {
                enrolment =
                        new Enrolment(
                                home,
                                name,
                                address(host),
                                peers(),
                                new SharedSecret(secret.reveal().getBytes(StandardCharsets.UTF_8)),
                                log);
            }
            if (enrolment.advance() instanceof String obstacle) {
                return obstacle;
            }
        } else if (!member) {
            new LocalNode(home).cluster().join(token, name, address(host), _ -> {});
        }
        if (!Files.exists(joined)) {
            DurableFiles.write(joined, "");
        }
        return null;
    }

    private List<NodeAddress> peers() {
        return seed.all(SeedKey.CLUSTER_PEERS).stream().map(NodeAddress::parse).toList();
    }

    private NodeAddress address(String host) throws IOException {
        if (MemberFile.read(home) instanceof MemberFile member) {
            return member.address();
        }
        if (seed.get(SeedKey.CLUSTER_ADDRESS) instanceof String given) {
            return NodeAddress.parse(given);
        }
        for (NodeAddress peer : peers()) {
            if (NetworkInterface.getByInetAddress(InetAddress.getByName(peer.host())) != null) {
                return peer;
            }
        }
        return new NodeAddress(host, NodeAddress.DEFAULT_PORT);
    }

    @Override
    public void close() throws IOException {
        if (enrolment != null) {
            enrolment.close();
            enrolment = null;
        }
    }
}
