package io.queztl.cluster.member;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.Node;
import io.queztl.base.ErrorCode;
import io.queztl.base.QueztlVersion;
import io.queztl.cluster.checkpoint.CheckpointPeer;
import io.queztl.cluster.failover.LeaseService;
import io.queztl.cluster.peer.Peers;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class SupportedPeersTest extends NodesFixture {
    @Test
    void memberFromBeforeThePreviousRelease_isRefused_exceptForFailover() throws Exception {
        TestNode a = founder();
        assertThat(a.cluster().peers()).isInstanceOf(SupportedPeers.class);
        Peers previous = reporting(a, QueztlVersion.PREVIOUS + "+fcc9cb32");
        Peers older = reporting(a, "0.1.0-SNAPSHOT");

        String remedy =
                "upgrade 'a' to %s, and restart its daemon.".formatted(QueztlVersion.PREVIOUS);
        Node node = older.service("a", Node.class);
        refused(ErrorCode.UNAVAILABLE, remedy, () -> node.list(true));
        Node limited = older.service("a", Node.class, Duration.ofMinutes(1));
        refused(ErrorCode.UNAVAILABLE, remedy, () -> limited.volumes().list());

        // These reach the node, which has no parts.
        String arrived = "does not offer";
        refused(ErrorCode.UNAVAILABLE, arrived, () -> previous.service("a", Node.class).list(true));
        refused(
                ErrorCode.UNAVAILABLE,
                arrived,
                () -> older.service("a", LeaseService.class).renew("a", false));
        refused(
                ErrorCode.UNAVAILABLE,
                arrived,
                () -> older.service("a", CheckpointPeer.class).checkpoint("vm"));
    }

    private static Peers reporting(TestNode node, String version) {
        return new SupportedPeers(
                node.home, node.cluster().peers(), _ -> new NodeHealth(version, 1, 0, 0, 0, 0));
    }
}
