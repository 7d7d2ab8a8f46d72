package io.queztl.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.testkit.LongTest;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** A guest checks its own files after its VM has been restored from checkpoints. */
@LongTest
class CheckpointFailoverTest {
    private static final String VM = "db";
    private static final int MEBIBYTES = Integer.getInteger("queztl.test.mebibytes", 128);

    private static void write(FailingCluster cluster, int node, String name) throws Exception {
        cluster.shell(
                node,
                VM,
                """
                for f in /%1$s /data/%1$s; do busybox head -c 300000 /dev/urandom >$f; busybox md5sum $f >>/sums; done
                busybox sync
                """
                        .formatted(name));
    }

    private static int failOver(FailingCluster cluster, int node, int files) throws Exception {
        cluster.awaitCheckpoint(node, VM);
        cluster.kill(node);
        long killed = System.nanoTime();
        int next =
                cluster.awaitRunning(
                        VM, IntStream.rangeClosed(1, 3).filter(n -> n != node).toArray());
        System.out.printf(
                "started on another node after %.1f s%n", (System.nanoTime() - killed) / 1e9);
        assertThat(cluster.shell(next, VM, "busybox md5sum -c /sums").lines())
                .hasSize(files)
                .allMatch(line -> line.endsWith(": OK"));
        cluster.heal();
        cluster.awaitAside(node, VM);
        return next;
    }

    @Test
    void rootAndVolume_surviveTwoFailovers_theSecondAfterARollback() throws Exception {
        try (FailingCluster cluster = new FailingCluster()) {
            try {
                cluster.on(1).done("volume", "create", "--disk", "--size", "1G", "data");
                cluster.run(VM, 1, "-v", "data:/data");
                write(cluster, 1, "first");
                cluster.awaitCheckpoint(1, VM);
                cluster.shell(
                        1,
                        VM,
                        "busybox yes | busybox head -c 1048576 >/one; for i in $(busybox seq %d); do busybox cat /one; done >/data/large; busybox sync"
                                .formatted(MEBIBYTES));
                long written = System.nanoTime();
                cluster.awaitCheckpoint(1, VM);
                System.out.printf(
                        "%d MiB were on two nodes %.1f s after the sync%n",
                        MEBIBYTES, (System.nanoTime() - written) / 1e9);
                int second = failOver(cluster, 1, 2);

                write(cluster, second, "second");
                String snapshot = cluster.on(second).done("snapshot", VM).strip();
                write(cluster, second, "undone");
                cluster.on(second).done("restore", snapshot, "--into", VM);
                write(cluster, second, "third");
                int third = failOver(cluster, second, 6);
                cluster.shell(
                        third, VM, "busybox tail -c 1048576 /data/large | busybox cmp - /one");
            } finally {
                System.out.print(cluster.nodes.logs());
            }
        }
    }
}
