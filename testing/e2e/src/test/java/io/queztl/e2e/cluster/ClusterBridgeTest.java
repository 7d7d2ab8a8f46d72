package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.ErrorCode;
import io.queztl.e2e.support.Namespace;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Queztl;
import io.queztl.limits.Evidence;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Prerequisites;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Guests on TAP, bridged by VXLAN between two nodes in network namespaces. It needs root. */
class ClusterBridgeTest {
    private static OwnFolders node(Namespace namespace) throws Exception {
        List<String> launcher = new ArrayList<>(List.of("env", "QUEZTL_CLUSTER_TIME_SCALE=5"));
        launcher.addAll(Queztl.command());

        return new OwnFolders(Evidence.newFolder(), namespace.inside(launcher));
    }

    @Test
    @LongTest
    @Timeout(1800)
    void guestsOnTap_reachEachOtherAcrossNodes_alsoAfterAMigration() throws Exception {
        try (Namespace left = Namespace.create();
                Namespace right = Namespace.create()) {
            List<String> probe =
                    left.inside(
                            List.of(
                                    "ip", "link", "add", "probe", "type", "vxlan", "id", "1",
                                    "dstport", "1"));
            Prerequisites.require(
                    new ProcessBuilder(probe).start().waitFor() == 0, "the kernel has no VXLAN");
            left.run(
                    "ip",
                    "link",
                    "add",
                    "wire",
                    "type",
                    "veth",
                    "peer",
                    "name",
                    "wire",
                    "netns",
                    right.name());
            left.run("sh", "-c", "ip addr add 192.0.2.1/24 dev wire && ip link set wire up");
            right.run("sh", "-c", "ip addr add 192.0.2.2/24 dev wire && ip link set wire up");
            OwnFolders one = node(left);
            OwnFolders two = node(right);
            try {
                one.done("cluster", "init", "--name", "one", "--address", "192.0.2.1");
                two.done(
                        "cluster",
                        "join",
                        one.done("cluster", "token").strip(),
                        "--name",
                        "two",
                        "--address",
                        "192.0.2.2");
                right.run("ip", "link", "add", "taken", "type", "bridge");
                one.refused(
                        ErrorCode.HOST_FAILURE.exitStatus(),
                        "another interface 'taken'",
                        "network",
                        "create",
                        "lab",
                        "--bridge",
                        "taken");
                assertThat(left.run("ip", "link")).doesNotContain("taken");

                one.done("network", "create", "lab", "--bridge", "br-lab");
                checkGuests(one);

                two.refused(
                        ErrorCode.CONFLICT.exitStatus(), "is in use by", "network", "rm", "lab");
                one.done("rm", "-f", "a", "b");
                left.await("sh", "-c", "! ip link | grep ' tap'");
                right.await("sh", "-c", "! ip link | grep ' tap'");
                two.done("network", "rm", "lab");
                left.await("sh", "-c", "! ip link | grep -e br-lab -e qzvx");
                right.await("sh", "-c", "! ip link | grep -e br-lab -e qzvx");
                assertThat(right.run("ip", "link")).contains("taken");
            } finally {
                for (OwnFolders each : List.of(one, two)) {
                    TestCluster.endProcesses(each.folder());
                }
            }
        }
    }

    private static void checkGuests(OwnFolders node) throws Exception {
        run(node, "a", "one", "10.3.0.1");
        run(node, "b", "two", "10.3.0.2");
        node.done(
                "exec", "a", "sh", "-c", "until ping -c 1 -W 1 -s 1472 10.3.0.2; do sleep 1; done");
        for (String target : List.of("one", "two")) {
            node.done("migrate", "b", target);
            // 'b' sends nothing by itself, so the bridges find it only by its announcement.
            node.done("exec", "a", "ping", "-c", "1", "-W", "30", "10.3.0.2");
        }
    }

    private static void run(OwnFolders node, String name, String where, String address)
            throws Exception {
        String script = "ip addr add %s/24 dev eth0; sleep 100000".formatted(address);
        node.done(
                "run",
                "-d",
                "-m",
                "128M",
                "--agent",
                "--name",
                name,
                "--node",
                where,
                "--net",
                "tap,bridge=br-lab",
                "--exec",
                script);
    }
}
