package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.ServedNodes;
import io.queztl.testkit.LongTest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/** {@code queztl cluster serve}: nodes that form a cluster by themselves, without containers. */
class ClusterServeTest {
    @AutoClose private final ServedNodes nodes = new ServedNodes();

    ClusterServeTest() throws IOException {}

    private void runCounter(String node) throws Exception {
        nodes.on(node)
                .done(
                        "run",
                        "-d",
                        "--name=count",
                        "--node=" + node,
                        "-m",
                        "128M",
                        "--exec",
                        ServedNodes.COUNTER);
    }

    @Test
    void stoppedNode_handsOverItsVm_andReturnsAtANewAddress() throws Exception {
        nodes.start("a", "b", "c");
        nodes.awaitMembers("a", "a", "b", "c");
        runCounter("c");

        nodes.stop("c");
        assertThat(nodes.log("c")).contains("VM 'count' has migrated to node");
        nodes.start("c");
        int before = ServedNodes.count(nodes.on("a").done("logs", "count"));
        await("the guest's output")
                .until(() -> ServedNodes.count(nodes.on("a").done("logs", "count")) > before);
        nodes.awaitMembers("a", "a", "b", "c");
    }

    @Test
    @LongTest
    void firstNodeWithoutItsFiles_neverFoundsASecondCluster() throws Exception {
        nodes.start("a", "b", "c");
        nodes.awaitMembers("a", "a", "b", "c");
        String cluster = nodes.status("a").id();
        nodes.on("a").done("run", "-d", "-m", "128M", "--name=lost", "--node=a", "--exec", "true");

        nodes.destroy("a");
        nodes.stop("b", "c");
        nodes.start("a");
        nodes.startWith("d", ServedNodes.SECRET + " is not this one");
        await("a to wait").until(() -> nodes.log("a").contains("the peer b:7450 does not answer"));
        await("d's refusal").until(() -> nodes.log("d").contains("it has another secret"));
        assertThat(nodes.probe("a", "/livez")).isTrue();
        assertThat(nodes.probe("a", "/readyz")).isFalse();
        nodes.stop("d");

        nodes.start("b", "c");
        nodes.awaitMembers("b", "a", "b", "c");
        assertThat(nodes.status("a").id()).isEqualTo(cluster);
        assertThat(nodes.log("b") + nodes.log("c")).contains("VMs lost with it: lost.");
    }

    @Test
    @LongTest
    void scalingDown_keepsTheQuorum_andTheLastNodeRestartsItsVm() throws Exception {
        nodes.start("a", "b", "c", "d");
        nodes.awaitMembers("a", "a", "b", "c", "d");
        runCounter("a");
        nodes.stop("d");
        nodes.awaitMembers("a", "a", "b", "c");

        nodes.stop("b", "c");
        await("a quorum on a").until(() -> nodes.status("a").quorum());

        nodes.process("a")
                .children()
                .filter(child -> child.info().commandLine().orElse("").endsWith(" daemon"))
                .forEach(ProcessHandle::destroyForcibly);
        await("a new daemon")
                .until(() -> nodes.log("a").split("listening on the socket", -1).length > 2);
        nodes.stop("a");
        assertThat(nodes.log("a")).contains("shutting down VM 'count'");
        nodes.start("a");
        nodes.awaitReady("a");
        assertThat(nodes.on("a").done("ps")).containsPattern("count .*running");
    }

    @Test
    @LongTest
    void badOptions_areRefused() throws Exception {
        OwnFolders a = nodes.on("a");
        Path secret = a.folder().resolve("secret");
        String[] serve = {
            "cluster",
            "serve",
            "--address=127.0.0.1",
            "--peers=127.0.0.1",
            "--secret-file=" + secret
        };
        a.refused(2, "no such file", serve);
        Files.writeString(secret, "short");
        a.refused(2, "fewer than 24 characters", serve);
        a.refused(2, "QUEZTL_CLUSTER_SECRET", Arrays.copyOf(serve, serve.length - 1));
    }
}
