package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.json.Json;
import io.queztl.base.process.ProcessText;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import io.queztl.limits.Subnets;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The commands with which a user builds a cluster of two nodes, and takes it apart. */
class ClusterCommandsTest {
    @TempDir Path first = Path.of("");
    @TempDir Path second = Path.of("");

    private static OwnFolders node(Path folder, String... variables) {
        List<String> launcher =
                new ArrayList<>(List.of("/usr/bin/env", "QUEZTL_CLUSTER_TIME_SCALE=5"));
        launcher.addAll(List.of(variables));
        launcher.addAll(Queztl.command());
        return new OwnFolders(folder, launcher);
    }

    @AfterEach
    void endProcesses() {
        List.of(first, second).forEach(TestCluster::endProcesses);
    }

    @Test
    void initTokenJoinStatusLeave_work_andOnlyTheVoterLoadsRatis() throws Exception {
        String subnet = Subnets.reserve();
        OwnFolders a = node(first);
        OwnFolders b = node(second);
        b.refused(12, "this node is in no cluster", "cluster", "status");
        assertThat(second.resolve("queztl/queztld")).as("a daemon").doesNotExist();

        assertThat(a.done("cluster", "init", "--name", "a", "--address", subnet + 1))
                .isEqualTo("Node 'a' has created a cluster, and listens on %s1:7450.\n", subnet);
        a.refused(2, "invalid duration 'soon'", "cluster", "token", "--expires", "soon");
        String token = a.done("cluster", "token", "--expires", "30m");
        assertThat(token).hasLineCount(1);
        b.refused(2, "invalid join token", "cluster", "join", "nonsense");

        Process join =
                b.builder("cluster", "join", "-", "--name", "b", "--address", subnet + 2)
                        .redirectInput(Files.writeString(second.resolve("token"), token).toFile())
                        .redirectErrorStream(true)
                        .start();
        assertThat(new String(join.getInputStream().readAllBytes(), StandardCharsets.UTF_8))
                .startsWith("Node 'b' has joined a cluster of 2 nodes");
        assertThat(join.waitFor()).isZero();

        assertThat(b.done("cluster", "status"))
                .matches(
                        "NAME +ADDRESS +ROLE +STATE +VERSION +VCPUS/CPUS +FREE/MEMORY +VMS\n"
                                + "a .* leader +ready .* 0/\\d+ +\\d+/\\d+ MiB +0\n"
                                + "b .* listener +ready .*\n");
        assertThat(Json.parse(a.done("cluster", "status", "--json")))
                .isInstanceOfSatisfying(
                        Map.class, status -> assertThat(status.get("leader")).isEqualTo("a"));
        assertThat(loadedRatis(first)).isTrue();
        assertThat(loadedRatis(second)).isFalse();

        assertThat(b.done("cluster", "leave")).isEqualTo("This node has left the cluster.\n");
        assertThat(second.resolve("queztl/cluster")).doesNotExist();
        assertThat(a.done("cluster", "status")).hasLineCount(2);
    }

    /** Returns whether the daemon of a folder has loaded a class of Ratis. */
    private static boolean loadedRatis(Path folder) throws Exception {
        for (ProcessHandle each : ProcessHandle.allProcesses().toList()) {
            if (folder.toString().equals(ProcessText.environment(each).get("XDG_RUNTIME_DIR"))
                    && ProcessText.commandLine(each).contains("daemon")) {
                String jcmd = Path.of(System.getProperty("java.home"), "bin", "jcmd").toString();
                String classes = Tool.run(jcmd, Long.toString(each.pid()), "VM.class_hierarchy");
                assertThat(classes).contains("io.queztl.cluster.ClusterHost");
                return classes.contains("org.apache.ratis");
            }
        }
        throw new AssertionError("no daemon runs in " + folder);
    }
}
