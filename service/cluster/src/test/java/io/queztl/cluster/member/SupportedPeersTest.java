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
        Peers all = founder().cluster().peers();
        assertThat(all).isInstanceOf(SupportedPeers.class);
        Peers previous = reporting(all, QueztlVersion.PREVIOUS + "+fcc9cb32");
        Peers older = reporting(all, "0.1.0-SNAPSHOT");

        assertThat(previous.service("a", Node.class)).isNotNull();
        String remedy = "upgrade 'a' to %s, and restart its daemon.".formatted(QueztlVersion.PREVIOUS);
        refused(ErrorCode.UNAVAILABLE, remedy, () -> older.service("a", Node.class));
        refused(ErrorCode.UNAVAILABLE, remedy, () -> older.service("a", Node.class, Duration.ofSeconds(1)));
        assertThat(older.service("a", LeaseService.class)).isNotNull();
        assertThat(older.service("a", CheckpointPeer.class)).isNotNull();
    }

    private static Peers reporting(Peers all, String version) {
        return new SupportedPeers(all, _ -> new NodeHealth(version, 1, 0, 0, 0, 0));
    }
}
