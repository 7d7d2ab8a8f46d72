package io.queztl.e2e.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.Launcher;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/**
 * What a real API server makes of the chart and of the sidecar's pod, in a restricted namespace.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("kubernetes")
class KubernetesTest {
    static final String CHART = Launcher.ROOT.resolve("deploy/helm/queztl").toString();
    static final Path SIDECAR = Launcher.ROOT.resolve("deploy/testcontainers-pod.yaml");

    @AutoClose private TestKubernetes cluster;

    @BeforeAll
    void start() throws Exception {
        cluster = new TestKubernetes();
        cluster.start("statefulset");
    }

    private String get(String namespace, String what, String output) throws Exception {
        return cluster.done("kubectl", "-n", namespace, "get", what, "-o", output);
    }

    private void awaitPods(String namespace, int count) throws Exception {
        cluster.await("the pods", () -> get(namespace, "pods", "name").lines().count() == count);
    }

    @Test
    void chart_getsItsPodsAdmitted_andScalesWithoutRestartingThem() throws Exception {
        cluster.createRestricted("vms");
        cluster.done("helm", "lint", "--strict", CHART);
        cluster.done("helm", "install", "-n", "vms", "queztl", CHART);
        awaitPods("vms", 3);
        assertThat(get("vms", "networkpolicy,service,poddisruptionbudget,hpa,pvc", "name").lines())
                .containsExactly(
                        "networkpolicy.networking.k8s.io/queztl",
                        "service/queztl",
                        "poddisruptionbudget.policy/queztl",
                        "persistentvolumeclaim/data-queztl-0",
                        "persistentvolumeclaim/data-queztl-1",
                        "persistentvolumeclaim/data-queztl-2");
        String secret = get("vms", "secret/queztl", "jsonpath={.data.secret}");
        String template = get("vms", "statefulset/queztl", "jsonpath={.spec.template}");
        assertThat(Base64.getDecoder().decode(secret)).hasSizeGreaterThan(24);

        cluster.done("helm", "upgrade", "-n", "vms", "queztl", CHART, "--set=replicas=5");
        awaitPods("vms", 5);
        assertThat(get("vms", "secret/queztl", "jsonpath={.data.secret}")).isEqualTo(secret);
        assertThat(get("vms", "statefulset/queztl", "jsonpath={.spec.template}"))
                .isEqualTo(template);
    }

    @Test
    void chart_withOtherValues_isAdmittedToo() throws Exception {
        cluster.createRestricted("other");
        cluster.done(
                "helm",
                "install",
                "-n",
                "other",
                "a-release-whose-name-is-as-long-as-helm-lets-it-be-xx",
                CHART,
                "--set=autoscaling.enabled=true,existingSecret=own,user=null,storage.className=fast",
                "--set=kvm.resource=example.org/kvm,kvm.group=36,networkPolicy.restrictEgress=true,networkPolicy.egress[0].ports[0].port=3300",
                "--set=daemonArgs={--log,json},env[0].name=A,env[0].value=b,nodeSelector.disk=ssd");
        awaitPods("other", 1);
        assertThat(get("other", "hpa", "jsonpath={.items[0].spec.maxReplicas}")).isEqualTo("9");
        assertThat(get("other", "pods", "json"))
                .contains("\"--log\"", "\"secretName\": \"own\"")
                .contains("\"example.org/kvm\": \"1\"", "\"memory\": \"4Gi\"", "supplementalGroups")
                .doesNotContain("runAsUser");
        assertThat(get("other", "networkpolicy", "jsonpath={.items[0].spec}"))
                .contains("Egress", "10.0.0.0/8", "3300");
        for (String wrong : List.of("replicas=0", "replica=3", "user=0")) {
            assertThat(cluster.run("helm", "template", CHART, "--set=" + wrong).err())
                    .contains("schema");
        }
    }

    @Test
    void sidecar_isAdmitted_andAPrivilegedOneIsNot(@TempDir Path folder) throws Exception {
        cluster.createRestricted("ci");
        Path privileged =
                Files.writeString(
                        folder.resolve("pod.yaml"),
                        Files.readString(SIDECAR)
                                .replaceFirst(
                                        "allowPrivilegeEscalation: false", "privileged: true"));
        assertThat(cluster.run("kubectl", "-n", "ci", "create", "-f", privileged.toString()).err())
                .contains("violates PodSecurity \"restricted", "privileged");
        cluster.done("kubectl", "-n", "ci", "create", "-f", SIDECAR.toString());
        assertThat(get("ci", "pods", "name")).isEqualTo("pod/tests\n");
    }
}
