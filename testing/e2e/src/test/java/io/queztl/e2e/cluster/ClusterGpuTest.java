package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.e2e.devices.GpuTest;
import io.queztl.testkit.LongTest;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A guest with {@code --gpu=cluster} computes on other nodes. */
@LongTest
@Timeout(1800)
class ClusterGpuTest extends ClusterFixture {
    private static final String LENDER = "-Dqueztl.lender=true";

    @TempDir Path folder = Path.of("");

    private String exec(String script) throws Exception {
        return node(1).done("exec", "gpu", "sh", "-c", script);
    }

    @Test
    void guest_usesEachNode_alsoAcrossAMigration() throws Exception {
        String image = CountingVm.storeImage(cluster().home(1));
        node(1).done(
                        "run",
                        "-d",
                        "--name",
                        "gpu",
                        "--node",
                        "node1",
                        "-m",
                        "256M",
                        "--gpu=cluster",
                        image,
                        "sleep",
                        "9999");
        node(1).done("cp", GpuTest.program(folder).toString(), "gpu:/p");
        exec(": >/out; %s node2 >/out 2>&1 &".formatted(GpuTest.COMPUTE));
        assertThat(exec("until busybox grep -q 'right\\|failed' /out; do sleep 1; done; cat /out"))
                .startsWith("Queztl GPU simulator on node2\nround 1 is right");
        assertThat(cluster().processes(2, LENDER)).hasSize(1);
        node(1).done("migrate", "gpu", "node3");
        assertThat(
                        exec(
                                ": >/stop; until busybox grep -q 'all right\\|failed' /out; do sleep 1; done; cat /out"))
                .endsWith("all right\n");
        await("the lenders end").until(() -> cluster().processes(2, LENDER).isEmpty());

        exec(
                "rm /stop; : >/out; %s node1 >/out 2>&1 & until busybox grep -q 'right\\|failed' /out; do sleep 1; done"
                        .formatted(GpuTest.COMPUTE));
        cluster().processes(1, LENDER).forEach(ProcessHandle::destroyForcibly);
        assertThat(exec("until busybox grep -q failed /out; do sleep 1; done; cat /out"))
                .contains("on node1\nround 1 is right", "has failed: -5");
    }
}
