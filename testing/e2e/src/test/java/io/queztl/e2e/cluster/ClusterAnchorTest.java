package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.e2e.migration.AnchorTest;
import io.queztl.e2e.support.EchoStream;
import io.queztl.store.vm.Anchors;
import io.queztl.testkit.LongTest;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A guest's connections to the outside, while it migrates between nodes. */
@Timeout(1800)
@LongTest
class ClusterAnchorTest extends ClusterFixture {
    private static final InetAddress LOOPBACK = InetAddress.ofLiteral("127.0.0.1");

    @Test
    void connections_surviveAllNodesAndTheWayBack_andTheAnchorEndsWithTheVm() throws Exception {
        Anchors anchors = Anchors.of(cluster().home(1));
        try (ServerSocket server = new ServerSocket(0, 1, LOOPBACK)) {
            node(1).done(
                            "run",
                            "-d",
                            "--name",
                            "echo",
                            "--node",
                            "node1",
                            "-m",
                            "128M",
                            "--net",
                            "user,host-access",
                            "-p",
                            "80",
                            "--exec",
                            AnchorTest.echoScript(server.getLocalPort()));
            int port = AnchorTest.publishedPort(node(1));
            try (EchoStream outgoing = new EchoStream(server.accept());
                    EchoStream incoming = new EchoStream(new Socket(LOOPBACK, port))) {
                incoming.awaitProgress();
                for (String target : List.of("node1", "node2", "node3", "node1")) {
                    node(1).done("migrate", "echo", target);
                    outgoing.awaitProgress();
                    incoming.awaitProgress();
                }
                assertThat(anchors.list())
                        .extracting(Anchors.Entry::vmName)
                        .containsExactly("echo");

                node(1).done("stop", "--force", "echo");
                await("the anchor's end").until(() -> anchors.list().isEmpty());
            }
        }
    }
}
