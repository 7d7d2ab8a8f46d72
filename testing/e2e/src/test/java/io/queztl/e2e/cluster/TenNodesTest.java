package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.OwnFolders;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Prerequisites;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * A hundred vCPUs on ten members of a demo cluster. It builds a kernel with the fragment {@code
 * numa}, unless {@code -Dqueztl.test.numaKernel} names the {@code vmlinux} of one.
 */
@LongTest
@Timeout(7200)
class TenNodesTest {
    private static final Path NUMACTL = Path.of("/usr/bin/numactl");

    @TempDir Path tools = Path.of("");

    @Test
    void tenNodesOfTenVcpus_runOneLinux() throws Exception {
        Prerequisites.require(Files.exists(NUMACTL), "numactl is not installed");
        Files.copy(NUMACTL, tools.resolve("numactl"));
        for (String name : List.of("ld-linux-x86-64.so.2", "libc.so.6", "libnuma.so.1")) {
            Files.copy(Path.of("/usr/lib/x86_64-linux-gnu", name), tools.resolve(name));
        }
        try (TestCluster cluster =
                TestCluster.start(10, Map.of("QUEZTL_CLUSTER_TIME_SCALE", "30"))) {
            OwnFolders first = cluster.node(1);
            String kernel = System.getProperty("queztl.test.numaKernel");
            if (kernel == null) {
                first.done("kernel", "build", "--install-tools", "--fragment", "numa");
            } else {
                first.done("kernel", "use", kernel);
            }
            String script =
                    String.join(
                            "; ",
                            "nproc",
                            DistributedVmTest.ON_EVERY_CPU,
                            "/t/ld-linux-x86-64.so.2 --library-path /t /t/numactl -H | head -n 1",
                            DistributedVmTest.TROUBLE);
            String cpus =
                    IntStream.range(0, 100)
                            .mapToObj(cpu -> cpu + "\n")
                            .collect(Collectors.joining());
            assertThat(
                            first.done(
                                    "run",
                                    "--nodes",
                                    "10",
                                    "-c",
                                    "100",
                                    "--time-scale",
                                    "50",
                                    "-v",
                                    tools + ":/t",
                                    "--exec",
                                    script))
                    .isEqualTo("100\n" + cpus + "available: 10 nodes (0-9)\n");
        }
    }
}
