package io.queztl.e2e.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.ServedNodes;
import io.queztl.e2e.support.Tool;
import io.queztl.testkit.LongTest;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/** The chart and the sidecar under a real kubelet, in restricted namespaces. */
@LongTest
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class KubeletTest {
    @AutoClose private TestKubelet node;
    private TestKubernetes cluster;
    private String namespace = "default";

    @BeforeAll
    void start() throws Exception {
        node = new TestKubelet();
        cluster = node.cluster;
        node.start(ContainerImageTest.archive());
    }

    @AfterEach
    void printLogsAndDelete() throws Exception {
        System.out.print(kubectl("events"));
        for (String pod : kubectl("get", "pods", "-o", "name").lines().toList()) {
            System.out.print(
                    cluster.run(
                                    "kubectl",
                                    "-n",
                                    namespace,
                                    "logs",
                                    "--all-containers",
                                    "--prefix",
                                    pod)
                            .out());
        }
        kubectl("delete", "statefulsets,pods", "--all", "--now", "--timeout=5m");
    }

    private void enter(String name) throws Exception {
        namespace = name;
        cluster.createRestricted(name);
    }

    private String kubectl(String... arguments) throws Exception {
        return cluster.done(
                "kubectl",
                Stream.concat(Stream.of("-n", namespace), Stream.of(arguments))
                        .toArray(String[]::new));
    }

    private String queztl(String... arguments) throws Exception {
        return kubectl(
                Stream.concat(Stream.of("exec", "queztl-0", "--", "queztl"), Stream.of(arguments))
                        .toArray(String[]::new));
    }

    /** Returns a field of each pod. */
    private List<String> pods(String field) throws Exception {
        return List.of(
                kubectl("get", "pods", "-o", "jsonpath={.items[*]." + field + "}").split(" ", -1));
    }

    private void awaitThreeNodes() throws Exception {
        cluster.await(
                "three ready pods",
                () ->
                        pods("status.containerStatuses[0].ready")
                                .equals(List.of("true", "true", "true")));
        cluster.await(
                "three ready nodes",
                () -> queztl("cluster", "status").split(" ready ", -1).length == 4);
    }

    /**
     * Waits for more numbers on the one connection that the receiver accepts; none may be missing.
     */
    private void awaitNumbers() throws Exception {
        int before = ServedNodes.count(queztl("logs", "receiver"));
        cluster.await("more numbers", () -> ServedNodes.count(queztl("logs", "receiver")) > before);
    }

    @Test
    void vmsAndTheirConnection_surviveADeletedPodAndARollingUpdate() throws Exception {
        enter("vms");
        for (int i = 0; i < 3; i++) {
            node.addVolume("volume" + i);
        }
        // The three pods share one host.
        cluster.done(
                "helm",
                "install",
                "-n",
                namespace,
                "queztl",
                KubernetesTest.CHART,
                "--set=resources.requests.cpu=500m,resources.requests.memory=1Gi");
        awaitThreeNodes();
        assertThat(kubectl("exec", "queztl-1", "--", "cat", "/proc/1/status"))
                .contains(
                        "Uid:\t10001",
                        "CapBnd:\t0000000000000000",
                        "NoNewPrivs:\t1",
                        "Seccomp:\t2");

        queztl("network", "create", "lab");
        kubectl(
                "exec",
                "queztl-2",
                "--",
                "sh",
                "-ec",
"""
truncate -s 16M data.raw
queztl run -d -m 128M --name=receiver --node=queztl-2 --network=lab --disk=data.raw,format=raw --exec '
    mke2fs /dev/vda && mkdir /data && mount -o sync /dev/vda /data &&
    sleep 1d | nc -l -p 7 | tee /data/numbers'
""");
        queztl(
                "run",
                "-d",
                "-m",
                "128M",
                "--name=sender",
                "--node=queztl-1",
                "--network=lab",
                "--exec",
                "until nc receiver 7 -e sh -c '" + ServedNodes.COUNTER + "'; do sleep 1; done");
        awaitNumbers();

        kubectl("delete", "pod", "queztl-2", "--timeout=6m");
        assertThat(queztl("ps")).containsPattern("receiver.*queztl-[01]");
        awaitNumbers();
        awaitThreeNodes();

        List<String> addresses = pods("status.podIP");
        cluster.done(
                "helm",
                "upgrade",
                "-n",
                namespace,
                "queztl",
                KubernetesTest.CHART,
                "--reuse-values",
                "--set=env[0].name=UPDATED,env[0].value=indeed");
        kubectl("rollout", "status", "statefulset/queztl", "--timeout=20m");
        awaitThreeNodes();
        assertThat(pods("status.podIP")).doesNotContainAnyElementsOf(addresses);
        assertThat(pods("status.containerStatuses[0].restartCount")).containsOnly("0");
        int printed = ServedNodes.count(queztl("logs", "receiver"));
        awaitNumbers();
        assertThat(
                        ServedNodes.count(
                                queztl(
                                        "exec",
                                        "receiver",
                                        "sh",
                                        "-c",
                                        "echo 3 >/proc/sys/vm/drop_caches; cat /data/numbers")))
                .isGreaterThanOrEqualTo(printed);
    }

    /** Queztl's image stands in for Maven's, and the job finds its Java in the workspace. */
    @Test
    void testcontainers_usesTheSidecar_whichEndsWithTheJob() throws Exception {
        enter("ci");
        String job =
                "until [ -e ready ]; do sleep 1; done; jdk/bin/java -cp 'classes:jars/*' "
                        + SidecarJob.class.getName();
        node.create(
                namespace,
                Files.readString(KubernetesTest.SIDECAR)
                        .replaceFirst(
                                "image: maven.*",
                                "image: localhost/queztl\n      imagePullPolicy: Never")
                        .replaceFirst("\\[mvn.*", "[sh, -c, \"" + job + "\"]"));
        cluster.await("the job's start", () -> pods("status.phase").contains("Running"));
        fill(node.emptyDir(pods("metadata.uid").getFirst(), "workspace"));
        cluster.await("the job's end", () -> !pods("status.phase").contains("Running"));
        assertThat(kubectl("logs", "tests", "-c", "tests"))
                .contains("from the workspace\n", "from exec\n");
        assertThat(pods("status.phase")).containsExactly("Succeeded");
        assertThat(pods("status.initContainerStatuses[0].state.terminated.exitCode"))
                .isSubsetOf("0", "143");
    }

    private static void fill(Path workspace) throws Exception {
        Tool.run(
                System.getProperty("java.home") + "/bin/jlink",
                "--add-modules=java.se,jdk.unsupported,jdk.net",
                "--output=" + workspace.resolve("jdk"));
        Tool.run("cp", "-R", "target/test-classes", workspace + "/classes");
        Path jars = Files.createDirectory(workspace.resolve("jars"));
        for (String entry : System.getProperty("java.class.path").split(":", -1)) {
            Path jar = Path.of(entry);
            if (entry.endsWith(".jar") && !String.valueOf(jar.getFileName()).startsWith("queztl")) {
                Files.copy(
                        jar, jars.resolve(jar.getFileName()), StandardCopyOption.REPLACE_EXISTING);
            }
        }
        Tool.run("chmod", "-R", "a+rX", workspace.toString());
        Files.createFile(workspace.resolve("ready"));
    }
}
