package io.queztl.cluster.nodes;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.api.cluster.NodeLending;
import io.queztl.api.rpc.RpcServer;
import io.queztl.base.QueztlVersion;
import io.queztl.base.Secret;
import io.queztl.base.files.Home;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.member.NodeHealth;
import io.queztl.cluster.member.VmShares;
import io.queztl.cluster.peer.Peers;
import io.queztl.cluster.state.Member;
import io.queztl.cluster.state.MemberChange;
import io.queztl.cluster.state.MemoryStore;
import io.queztl.node.LocalNode;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class NodesPartTest {
    /** A member that lends whatever it is asked for. */
    private record Lender(String node) implements NodeLending {
        @Override
        public List<Loan> borrow(int count, Share share, Secret key) {
            throw new AssertionError("only runners borrow");
        }

        @Override
        public Loan lend(Share share, Secret key) {
            return new Loan(node, node, 1);
        }
    }

    private static final class Lenders implements Peers {
        @Override
        public <T> T service(String node, Class<T> type) {
            return type.cast(new Lender(node));
        }

        @Override
        public <T> T service(String node, Class<T> type, Duration timeout) {
            return service(node, type);
        }
    }

    @Test
    void memberOfAnotherVersion_isPassedOver_orNamedWithAdvice(@TempDir Path folder)
            throws Exception {
        Home home = new Home(Map.of("XDG_RUNTIME_DIR", "" + folder, "XDG_DATA_HOME", "" + folder));
        MemoryStore store = new MemoryStore();
        for (String name : List.of("self", "old", "same")) {
            store.commit(
                    new MemberChange.AddMember(
                            new Member(name, NodeAddress.parse(name), name, false)));
        }
        NodeHealth old = new NodeHealth("0.1.0-SNAPSHOT", 1, 0, 900, 900, 0);
        NodeHealth same = new NodeHealth(QueztlVersion.TEXT, 1, 0, 900, 100, 0);
        NodeLending.Share share = new NodeLending.Share("big", 1, 100);
        try (NodesPart part =
                new NodesPart(
                        new Cluster(
                                "self",
                                new LocalNode(home),
                                store,
                                new Lenders(),
                                new RpcServer(home),
                                name -> name.equals("old") ? old : same,
                                1,
                                _ -> {},
                                new VmShares()))) {
            assertThat(part.borrow(1, share, Secret.of("key")))
                    .containsExactly(new NodeLending.Loan("same", "same", 1));
            assertThatThrownBy(() -> part.borrow(2, share, Secret.of("key")))
                    .hasMessageContainingAll(
                            "'old' has Queztl 0.1.0-SNAPSHOT",
                            QueztlVersion.TEXT + " here",
                            "finish the upgrade");
        }
    }
}
