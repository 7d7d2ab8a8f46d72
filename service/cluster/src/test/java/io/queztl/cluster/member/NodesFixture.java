package io.queztl.cluster.member;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.state.Change;
import io.queztl.cluster.state.MemberChange;
import io.queztl.limits.Subnets;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.io.TempDir;

/** Gives a test nodes named a, b, c and so on, on loopback addresses of its own. */
abstract class NodesFixture {
    @TempDir Path folder = Path.of("");
    final List<TestNode> nodes = new ArrayList<>();
    private final String subnet = Subnets.reserve();

    /** Returns a further node, which is in no cluster. */
    final TestNode node() throws IOException {
        String name = Character.toString('a' + nodes.size());
        NodeAddress address =
                new NodeAddress(subnet + (nodes.size() + 1), NodeAddress.DEFAULT_PORT);
        nodes.add(new TestNode(name, address, folder.resolve(name)));
        return nodes.getLast();
    }

    /** Returns a further node, which has founded a cluster. */
    final TestNode founder() throws Exception {
        TestNode node = node();
        node.service().init(node.name, node.address);
        return node;
    }

    /** Returns a further node, which has joined the cluster of a member. */
    final TestNode joined(TestNode member) throws Exception {
        TestNode node = node();
        node.join(member.token());
        return node;
    }

    final TestNode leader(TestNode member) throws Exception {
        await("a leader").until(() -> member.status().quorum());
        String name = member.status().leader();
        return nodes.stream().filter(node -> node.name.equals(name)).findFirst().orElseThrow();
    }

    /** Returns a change that leaves a key in the state's tokens. */
    static Change mark(String key) {
        return new MemberChange.IssueToken(key, 0, Long.MAX_VALUE / 2);
    }

    static boolean has(TestNode node, String key) {
        return node.store().current().roster().tokens().containsKey(key);
    }

    static void refused(ErrorCode code, String words, ThrowingCallable call) {
        assertThatThrownBy(call)
                .hasMessageContaining(words)
                .isInstanceOfSatisfying(
                        CommandException.class, e -> assertThat(e.code()).isEqualTo(code));
    }

    @AfterEach
    final void stopAll() throws IOException {
        for (TestNode node : nodes) {
            node.stop();
        }
        for (TestNode node : nodes) {
            assertThat(node.log).noneMatch(line -> line.contains("failed and is tried again"));
        }
    }
}
