package io.queztl.e2e.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import io.queztl.e2e.cluster.TestCluster;
import io.queztl.e2e.support.ExampleImages;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.ThroughLauncher;
import io.queztl.e2e.support.Tool;
import io.queztl.e2e.support.WhenChanged;
import io.queztl.testkit.LongTest;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Queztl on a JVM that denies or lacks the memory access of {@code sun.misc.Unsafe} (JEP 471). */
@Timeout(900)
@ThroughLauncher
@WhenChanged({"cluster.raft", "emulator.mmu", "images.compress", "linux", "machine.memory"})
class WithoutUnsafeTest extends OwnFoldersFixture {
    private static final String DENY = "--sun-misc-unsafe-memory-access=deny";

    /** Enough work for a translator to compile it. */
    private static final String SUM = "seq 20000 | awk '{ sum += $1 } END { print sum }'";

    private static final String SUM_RESULT = "200010000\n";

    @Test
    void denied_aGuestRuns_andItsSnapshotIsExportedImportedAndRestored() throws Exception {
        OwnFolders denied = with(DENY);
        String archive = folder.resolve("archive").toString();
        denied.done("run", "-d", "--name", "first", "--accel", "software", "-m", "128M");
        denied.done("exec", "first", "sh", "-c", SUM + " >/sum");
        denied.done("snapshot", "first", "saved");
        denied.done("snapshot", "export", "saved", archive);
        denied.done("snapshot", "import", archive, "copy");
        denied.done("restore", "-d", "--name", "second", "copy");
        assertThat(denied.done("exec", "second", "cat", "/sum")).isEqualTo(SUM_RESULT);
    }

    /** Raft's libraries look for Unsafe too. */
    @Test
    void denied_aClusterElectsItsLeader() throws Exception {
        try (TestCluster cluster = TestCluster.start(1, Map.of("QUEZTL_JAVA_OPTIONS", DENY))) {
            cluster.await("a leader", () -> cluster.logs().contains("now the cluster's leader"));
        }
    }

    @LongTest
    @ParameterizedTest
    @ValueSource(strings = {"auto", "mixed"})
    void removed_aGuestRuns(String mode) throws Exception {
        OwnFolders removed = with(withoutMethods() + " -Dqueztl.cpu.mode=" + mode);
        assertThat(removed.done("run", "--accel", "software", "-m", "128M", "--exec", SUM))
                .isEqualTo(SUM_RESULT);
    }

    @LongTest
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void cluster_pullsAnImage_andMigratesItsVm(boolean removed) throws Exception {
        HttpServer registry = ExampleImages.serve(Path.of("/bin/busybox"));
        String image = "127.0.0.1:%d/example:1".formatted(registry.getAddress().getPort());
        Map<String, String> variables =
                Map.of("QUEZTL_JAVA_OPTIONS", removed ? withoutMethods() : DENY);
        try (TestCluster cluster = TestCluster.start(3, variables)) {
            OwnFolders first = cluster.node(1);
            first.done("run", "-d", "--name", "vm", "--node", "node1", image, "sleep", "900");
            first.done("exec", "vm", "sh", "-c", "echo before >/note");
            first.done("migrate", "vm", "node2");
            assertThat(cluster.node(3).done("exec", "vm", "cat", "/note")).isEqualTo("before\n");
            assertThat(cluster.logs()).doesNotContain("Unsafe");
        } finally {
            registry.stop(0);
        }
    }

    private OwnFolders with(String javaOptions) {
        return new OwnFolders(folder, Queztl.LAUNCHER.command(List.of(javaOptions)));
    }

    /** Returns the option that replaces the class by one that has only its instance. */
    private String withoutMethods() throws Exception {
        Path patch = Files.createDirectory(folder.resolve("patch"));
        Path source =
                Files.writeString(
                        patch.resolve("Unsafe.java"),
                        """
                        package sun.misc;

                        public final class Unsafe {
                            private static final Unsafe theUnsafe = new Unsafe();
                        }
                        """);
        String option = "--patch-module=jdk.unsupported=" + patch;
        String javac = Path.of(System.getProperty("java.home"), "bin/javac").toString();
        Tool.run(javac, option, "-d", patch.toString(), source.toString());
        return option;
    }
}
