package io.queztl.e2e.deploy;

import static io.queztl.e2e.deploy.PodInPodman.at;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.docker.DockerFixture;
import io.queztl.e2e.support.ExampleImages;
import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.ServedNodes;
import io.queztl.e2e.support.Tool;
import io.queztl.testkit.LongTest;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/**
 * The image of {@code ./dev image}, and the files in {@code deploy}, under Podman and runc. The
 * system property {@code queztl.test.image} names an archive that is used instead of a new one.
 */
@LongTest
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ContainerImageTest {
    static final List<String> RESTRICTED =
            List.of(
                    "--pull=never",
                    "--cap-drop=ALL",
                    "--read-only",
                    "--security-opt=no-new-privileges");

    private static final String IMAGE = "localhost/queztl:latest";

    @AutoClose private final TestPodman podman = new TestPodman();
    private static String archive = System.getProperty("queztl.test.image", "");

    ContainerImageTest() throws Exception {}

    /** Builds the image once for all tests of this JVM. */
    static synchronized String archive() throws Exception {
        if (archive.isEmpty()) {
            archive = Tool.run(Launcher.ROOT + "/scripts/image.sh").lines().toList().getLast();
        }
        return archive;
    }

    @BeforeAll
    void load() throws Exception {
        assertThat(podman.done("load", "--input", archive())).contains(IMAGE);
    }

    @AfterEach
    void removeContainers() throws Exception {
        podman.removeContainers();
    }

    private Queztl.Result run(List<String> first, String... more) throws Exception {
        return podman.run(Stream.concat(first.stream(), Stream.of(more)).toArray(String[]::new));
    }

    @Test
    void archive_isValidInBothFormats() throws Exception {
        for (String transport : List.of("oci-archive:", "docker-archive:")) {
            assertThat(Tool.run("skopeo", "inspect", "--config", transport + archive))
                    .contains("\"User\": \"10001:10001\"");
        }
    }

    @Test
    void anyUserWithoutPrivileges_runsAGuest() throws Exception {
        List<String> run = new ArrayList<>(List.of("run", "--network=none", "--user=54321:54321"));
        run.addAll(RESTRICTED);
        run.addAll(List.of("--read-only-tmpfs=false", "--passwd=false"));

        Queztl.Result guest = run(run, IMAGE, "run", "--exec", "uname -sm; exit 3");
        assertThat(guest).isEqualTo(new Queztl.Result(3, "Linux x86_64\n", ""));

        // With AOTMode=on, a JVM fails if it cannot use its cache.
        String look =
                """
                grep -E '^(CapBnd|NoNewPrivs|Seccomp):' /proc/self/status
                test -e /dev/kvm || test -e /dev/net/tun || echo no devices
                touch /usr/file 2>&1
                LD_TRACE_LOADED_OBJECTS=1 /lib64/ld-linux-x86-64.so.2 /usr/lib/*/librbd.so.1
                test -s /usr/lib/queztl/queztl.aot && QUEZTL_JAVA_OPTIONS=-XX:AOTMode=on queztl doctor
                """;
        assertThat(run(run, "--entrypoint=sh", IMAGE, "-c", look).out())
                .contains("CapBnd:\t0000000000000000", "NoNewPrivs:\t1", "Seccomp:\t2")
                .contains("no devices", "Read-only file system", "libceph-common")
                .containsPattern("stock kernel.*installed")
                .doesNotContain("not found");
    }

    private String onNode(int node, String... arguments) throws Exception {
        Queztl.Result result = run(List.of("exec", node(node), "queztl"), arguments);
        assertThat(result.status()).as(result.toString()).isZero();
        return result.out();
    }

    /** The versions of Compose name containers differently. */
    private String node(int number) throws Exception {
        return podman.done("ps", "-aq", "--filter=label=com.docker.compose.service=node" + number)
                .strip();
    }

    private void awaitThreeNodes() throws Exception {
        for (int number = 1; number <= 3; number++) {
            String node = node(number);
            podman.await(
                    "node" + number, () -> podman.run("healthcheck", "run", node).status() == 0);
        }
        podman.await(
                "three nodes",
                () -> onNode(1, "cluster", "status").split(" ready ", -1).length == 4);
    }

    @Test
    void compose_formsACluster_andTheVmOfAStoppedContainerLivesOn() throws Exception {
        podman.compose("up", "-d");
        awaitThreeNodes();
        onNode(
                1,
                "run",
                "-d",
                "--name=count",
                "--node=node3",
                "-m",
                "128M",
                "--exec",
                ServedNodes.COUNTER);

        podman.compose("stop", "node3");
        assertThat(podman.log(node(3))).contains("VM 'count' has migrated to node");
        assertThat(podman.done("inspect", "--format={{.State.ExitCode}}", node(3)))
                .isEqualTo("0\n");
        int before = ServedNodes.count(onNode(2, "logs", "count"));
        podman.await("output", () -> ServedNodes.count(onNode(2, "logs", "count")) > before);

        podman.compose("start", "node3");
        awaitThreeNodes();
        assertThat(onNode(1, "migrate", "count", "node3")).contains("node3");
        assertThat(podman.done("exec", node(3), "ps", "-o", "stat,comm"))
                .containsPattern("S +tini")
                .doesNotContainPattern("(?m)^Z");
    }

    @Test
    void chartsPod_becomesReady_andOffersItsLimits() throws Exception {
        String yaml =
                Tool.run(
                        TestKubernetes.tool("helm"),
                        "template",
                        "--kubeconfig=/dev/null",
                        "--namespace=vms",
                        "--set=replicas=1",
                        "--show-only=templates/statefulset.yaml",
                        "queztl",
                        KubernetesTest.CHART);
        Object spec = at(PodInPodman.parse(yaml), "spec", "template", "spec");
        PodInPodman pod = new PodInPodman(podman, "queztl-0", spec);
        Files.writeString(pod.volume("secret").resolve("secret"), ServedNodes.SECRET);
        pod.start(
                "containers",
                "--network=none",
                "--cpus=1",
                "--memory=1g",
                "--env=QUEZTL_CLUSTER_TIME_SCALE=" + ServedNodes.timeScale(),
                "--add-host=queztl-0.queztl.vms.svc.cluster.local:127.0.0.1",
                "--add-host=queztl.vms.svc.cluster.local:127.0.0.1");
        for (String probe : List.of("livenessProbe", "readinessProbe")) {
            String url =
                    "http://127.0.0.1:%s%s"
                            .formatted(
                                    at(spec, "containers", "ports", "containerPort"),
                                    at(spec, "containers", probe, "httpGet", "path"));
            pod.await(List.of("wget", "-q", "-O", "/dev/null", url));
        }
        Object status =
                PodInPodman.parse(
                        podman.done("exec", "queztl-0", "queztl", "cluster", "status", "--json"));
        assertThat(at(status, "nodes", "cpus")).isEqualTo(1L);
        assertThat(at(status, "nodes", "memoryBytes")).isEqualTo(1L << 30);
        assertThat((Long) at(status, "nodes", "freeMemoryBytes")).isBetween(1L, 1000L << 20);

        String two =
                "queztl run -d -m 256M --name a; queztl run -d -m 256M 2>&1; echo status $?; queztl run -m 256M --exec true 2>&1; echo status $?; queztl ps";
        assertThat(podman.done("exec", "queztl-0", "sh", "-c", two))
                .containsSubsequence("status 4", "does not fit", "status 4", "running");
    }

    /** Docker's client stands in for Testcontainers, and Queztl's image for that of the tests. */
    @Test
    void sidecar_runsTheContainersOfItsNeighbour() throws Exception {
        Object spec = at(PodInPodman.parse(Files.readString(KubernetesTest.SIDECAR)), "spec");
        PodInPodman pod = new PodInPodman(podman, "sidecar", spec);
        Path workspace = pod.volume("workspace");
        Files.write(
                workspace.resolve("layer.tar"),
                ExampleImages.layer(Files.readAllBytes(Path.of("/bin/busybox"))));
        Files.copy(Path.of(DockerFixture.client()), workspace.resolve("docker"));
        pod.start("initContainers", "--network=none");
        pod.await((List<?>) at(spec, "initContainers", "startupProbe", "exec", "command"));

        String job =
                """
                set -e
                cd /workspace
                mkdir site && echo 'from the workspace' >site/page
                cat >config.json <<EOF
                {"os":"linux","architecture":"amd64","config":{"Env":["PATH=/bin"]},
                "rootfs":{"type":"layers","diff_ids":["sha256:$(sha256sum <layer.tar | cut -c -64)"]}}
                EOF
                echo '[{"Config":"config.json","RepoTags":["web:1"],"Layers":["layer.tar"]}]' >manifest.json
                tar -c manifest.json config.json layer.tar | ./docker load
                ./docker run -d --name web -P --expose 80 -v /workspace/site:/site web:1 httpd -f -h /site
                for _ in $(seq 120); do
                    wget -q -O - "http://$(./docker port web 80)/page" && exit
                    sleep 1
                done
                """;
        Queztl.Result result =
                run(
                        pod.options("containers"),
                        "--rm",
                        "--network=container:sidecar",
                        "--entrypoint=sh",
                        IMAGE,
                        "-c",
                        job);
        assertThat(result.out())
                .as(result + podman.log("sidecar"))
                .endsWith("from the workspace\n");
    }
}
