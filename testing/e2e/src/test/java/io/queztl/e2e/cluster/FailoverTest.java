package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.process.ProcessText;
import io.queztl.e2e.support.Journey;
import io.queztl.limits.Ports;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** One failover from start to end. {@link DataLossTest} has the other faults. */
class FailoverTest {
    private final FailingCluster cluster = new FailingCluster();

    FailoverTest() throws Exception {}

    @AfterEach
    void removeCluster() throws IOException {
        System.out.print(cluster.nodes.logs());
        cluster.close();
    }

    private void awaitEcho(int port) throws Exception {
        cluster.nodes.await(
                "an echo on port " + port,
                () -> {
                    try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
                        socket.setSoTimeout(2000);
                        socket.getOutputStream().write(7);
                        return socket.getInputStream().read() == 7;
                    } catch (IOException e) {
                        return false;
                    }
                });
    }

    @Test
    @Journey("restarts the VMs of a failed node")
    void frozenNode_losesItsVmToAnother_andSetsItsDiskAside() throws Exception {
        int port = Ports.reserve();
        cluster.run("db", 3, "-p", port + ":7");
        String id = cluster.info(3, "db").id();
        ProcessHandle old = cluster.runner(3, "db");
        cluster.shell(3, "db", "echo kept >/mark; busybox sync");
        cluster.awaitCheckpoint(3, "db");

        cluster.freeze(3);
        long begun = System.nanoTime();
        int node = cluster.awaitRunning("db", 1, 2);
        System.out.printf("started elsewhere after %.1f s%n", (System.nanoTime() - begun) / 1e9);
        cluster.thaw(3);
        cluster.awaitAside(3, "db");

        assertThat(ProcessText.environment(old)).as("of a process that has ended").isEmpty();
        assertThat(cluster.info(3, "db").id()).isEqualTo(id);
        assertThat(cluster.shell(node, "db", "busybox cat /mark")).isEqualTo("kept\n");
        awaitEcho(port);
        assertThat(cluster.on(3).done("cluster", "aside", "ls"))
                .containsPattern("db .*failed over to node 'node" + node);
    }
}
