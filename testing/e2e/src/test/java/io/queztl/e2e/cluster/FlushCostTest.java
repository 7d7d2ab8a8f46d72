package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.api.CheckpointInfo;
import io.queztl.e2e.storage.PostgresImage;
import io.queztl.testkit.Soak;
import io.queztl.testkit.TestCeph;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Prints the rate of {@code pgbench} in a VM without {@code --ha}, with it, and with its disk in
 * Ceph: in three durable copies, and in one that is only in memory. The VMs take turns, so that the
 * host's load affects all alike.
 */
@Soak
@Tag("leases")
class FlushCostTest {
    private static final int SECONDS = Integer.getInteger("queztl.test.seconds", 30);
    private static final int ROUNDS = 3;

    private final Map<String, List<Double>> rates = new LinkedHashMap<>();

    private void start(FailingCluster cluster, String image, String name, String ha)
            throws Exception {
        cluster.on(1)
                .done(
                        "run",
                        "-d",
                        ha,
                        "--name",
                        name,
                        "--node=node1",
                        "-m",
                        "512M",
                        image,
                        "sh",
                        "-c",
                        PostgresImage.SERVER);
        rates.put(name, new ArrayList<>());
    }

    private static void useStorage(FailingCluster cluster, TestCeph ceph) throws Exception {
        String pool = "rbd:%s:id=%s:conf=%s".formatted(TestCeph.POOL, TestCeph.USER, ceph.conf());
        cluster.api(1).cluster().configure("storage", pool);
    }

    private double median(String name) {
        return rates.getOrDefault(name, List.of()).stream().sorted().toList().get(ROUNDS / 2);
    }

    @Test
    void pgbench() throws Exception {
        try (FailingCluster cluster = new FailingCluster();
                TestCeph ceph = TestCeph.startDurable(cluster.nodes.cephFolder().resolve("a"));
                TestCeph memory = TestCeph.start(cluster.nodes.cephFolder().resolve("b"))) {
            cluster.api(1).cluster().configure("checkpoint-interval", "15");
            String image = PostgresImage.store(cluster.nodes.home(1));
            start(cluster, image, "plain", "--ha=off");
            start(cluster, image, "mirrored", "--ha=on");
            useStorage(cluster, ceph);
            start(cluster, image, "ceph", "--ha=on");
            useStorage(cluster, memory);
            start(cluster, image, "memory", "--ha=on");
            for (String name : rates.keySet()) {
                await(name)
                        .until(() ->
                                cluster.shell(1, name, "pg_isready || true").contains("accepting"));
                cluster.shell(1, name, "pgbench -qi -s 2 && pgbench -n -c 2 -T 5");
            }
            assertThat(cluster.info(1, "mirrored").checkpoint())
                    .matches(CheckpointInfo::synchronous);
            for (int round = 0; round < ROUNDS; round++) {
                for (Map.Entry<String, List<Double>> each : rates.entrySet()) {
                    String report =
                            cluster.shell(1, each.getKey(), "pgbench -n -c 2 -T " + SECONDS);
                    each.getValue()
                            .add(
                                    Double.valueOf(
                                            report.replaceFirst("(?s).*tps = ([0-9.]+).*", "$1")));
                }
            }
            System.out.printf(
                    "transactions per second: %s%nwith --ha: %.2f times the rate without, %.2f times that on Ceph, and %.2f times that on Ceph in memory%n",
                    rates,
                    median("mirrored") / median("plain"),
                    median("mirrored") / median("ceph"),
                    median("mirrored") / median("memory"));
            for (String name : rates.keySet()) {
                cluster.api(1).remove(name, true);
            }
        }
    }
}
