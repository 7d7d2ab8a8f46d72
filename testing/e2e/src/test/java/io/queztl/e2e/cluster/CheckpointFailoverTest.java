package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.testkit.LongTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Guests check their own files after their VMs have been restored from checkpoints. */
@LongTest
@Tag("leases")
class CheckpointFailoverTest {
    private static final int MEBIBYTES = Integer.getInteger("queztl.test.mebibytes", 128);

    private static void write(FailingCluster cluster, String vm, String file) throws Exception {
        cluster.shell(
                1,
                vm,
                "busybox head -c 300000 /dev/urandom >%1$s; busybox md5sum %1$s >>/sums; busybox sync"
                        .formatted(file));
    }

    private static void writeMuch(FailingCluster cluster) throws Exception {
        cluster.shell(
                1,
                "db",
                """
                busybox head -c 1048576 /dev/urandom >/one
                for i in $(busybox seq %d); do busybox cat /one; done >/data/large
                busybox sync
                """
                        .formatted(MEBIBYTES));
        long written = System.nanoTime();
        cluster.awaitCheckpoint(1, "db");
        System.out.printf(
                "%d MiB were on two nodes %.1f s after the sync%n",
                MEBIBYTES, (System.nanoTime() - written) / 1e9);
    }

    @Test
    void vmWithAVolume_andVmThatWasRolledBack_keepTheirFiles() throws Exception {
        try (FailingCluster cluster = new FailingCluster()) {
            cluster.on(1).done("volume", "create", "--disk", "--size", "1G", "data");
            cluster.run("db", 1, "--ha", "-v", "data:/data");
            cluster.run("back", 1, "--ha");
            write(cluster, "db", "/first");
            write(cluster, "db", "/data/second");
            writeMuch(cluster);

            write(cluster, "back", "/first");
            String snapshot = cluster.on(1).done("snapshot", "back").strip();
            write(cluster, "back", "/undone");
            cluster.awaitCheckpoint(1, "back");
            cluster.on(1).done("restore", snapshot, "--into", "back");
            write(cluster, "back", "/third");
            cluster.awaitCheckpoint(1, "back");

            cluster.kill(1);
            int db = cluster.awaitRunning("db", 2, 3);
            int back = cluster.awaitRunning("back", 2, 3);
            assertThat(cluster.shell(db, "db", "busybox md5sum -c /sums").lines())
                    .containsExactly("/first: OK", "/data/second: OK");
            cluster.shell(db, "db", "busybox tail -c 1048576 /data/large | busybox cmp - /one");
            assertThat(cluster.shell(back, "back", "busybox md5sum -c /sums").lines())
                    .containsExactly("/first: OK", "/third: OK");
            cluster.heal();
        }
    }
}
