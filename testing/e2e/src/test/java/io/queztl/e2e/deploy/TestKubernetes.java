package io.queztl.e2e.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import io.queztl.limits.Evidence;
import io.queztl.limits.Ports;
import io.queztl.testkit.Prerequisites;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPairGenerator;
import java.time.Duration;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.Callable;
import org.awaitility.Awaitility;

/**
 * A Kubernetes control plane on loopback: etcd, the API server, and the controller that creates the
 * pods of StatefulSets. Pods run only with a {@link TestKubelet}.
 */
final class TestKubernetes implements AutoCloseable {
    private final Path folder = Evidence.newFolder();
    private final Path config = folder.resolve("config");
    private final Map<String, Process> servers = new LinkedHashMap<>();

    private final List<String> prefix;

    /** Its programs are run by the command {@code prefix}, if any. */
    TestKubernetes(String... prefix) throws IOException {
        this.prefix = List.of(prefix);
    }

    /** Returns the working directory of its programs. */
    Path folder() {
        return folder;
    }

    /** Returns a program that {@code ./dev deps --all} has installed, or that is on the PATH. */
    static String tool(String name) {
        Path installed = Launcher.ROOT.resolve("target/kubernetes/bin").resolve(name);
        Path found = Files.exists(installed) ? installed : Tool.find(name);
        Prerequisites.require(
                Files.exists(found), "there is no command %s, nor micromamba".formatted(name));
        return found.toString();
    }

    /** Starts it with a list of controllers. */
    void start(String controllers) throws Exception {
        String etcd = "http://127.0.0.1:" + Ports.reserve();
        serve(
                "etcd",
                "--data-dir=etcd",
                "--listen-client-urls=" + etcd,
                "--advertise-client-urls=" + etcd,
                "--listen-peer-urls=http://127.0.0.1:" + Ports.reserve());
        int port = Ports.reserve();
        writeCredentials(port);
        serve(
                "kube-apiserver",
                "--etcd-servers=" + etcd,
                "--bind-address=127.0.0.1",
                "--advertise-address=127.0.0.1",
                "--secure-port=" + port,
                "--cert-dir=certificates",
                "--token-auth-file=tokens",
                "--authorization-mode=RBAC",
                "--endpoint-reconciler-type=none",
                "--service-cluster-ip-range=192.0.2.0/24",
                "--service-account-issuer=test",
                "--service-account-key-file=key",
                "--service-account-signing-key-file=key",
                "--kubelet-preferred-address-types=InternalIP",
                "--allow-privileged");
        await("the API server", () -> run("kubectl", "get", "--raw=/readyz").status() == 0);
        serve(
                "kube-controller-manager",
                "--kubeconfig=" + config,
                "--controllers=" + controllers,
                "--leader-elect=false",
                "--secure-port=0");
    }

    private void writeCredentials(int port) throws Exception {
        String token = UUID.randomUUID().toString();
        Files.writeString(folder.resolve("tokens"), token + ",admin,1,system:masters\n");
        byte[] key =
                KeyPairGenerator.getInstance("RSA").generateKeyPair().getPrivate().getEncoded();
        Files.writeString(
                folder.resolve("key"),
                "-----BEGIN PRIVATE KEY-----\n%s\n-----END PRIVATE KEY-----\n"
                        .formatted(Base64.getMimeEncoder().encodeToString(key)));
        Files.writeString(
                config,
                """
                apiVersion: v1
                kind: Config
                current-context: test
                contexts: [{name: test, context: {cluster: test, user: test}}]
                users: [{name: test, user: {token: "%s"}}]
                clusters:
                  - name: test
                    cluster:
                      server: https://127.0.0.1:%d
                      certificate-authority: certificates/apiserver.crt
                """
                        .formatted(token, port));
    }

    void serve(String program, String... arguments) throws IOException {
        serve(program, builder(program, arguments));
    }

    /** Starts a server whose end fails all waits. */
    Process serve(String name, ProcessBuilder builder) throws IOException {
        Process server =
                builder.redirectErrorStream(true)
                        .redirectOutput(folder.resolve(name + ".log").toFile())
                        .start();
        servers.put(name, server);
        return server;
    }

    /** The program sees none of the user's variables, and so no other cluster. */
    ProcessBuilder builder(String program, String... arguments) {
        ProcessBuilder builder = new ProcessBuilder(tool(program)).directory(folder.toFile());
        builder.command().addAll(List.of(arguments));
        builder.command().addAll(0, prefix);
        builder.environment().clear();
        builder.environment().put("HOME", folder.toString());
        builder.environment().put("KUBECONFIG", config.toString());
        return builder;
    }

    /** Runs kubectl or helm. */
    Queztl.Result run(String program, String... arguments) throws Exception {
        return Tool.result(builder(program, arguments));
    }

    /** Returns the output of kubectl or helm, which must neither fail nor warn of a pod. */
    String done(String program, String... arguments) throws Exception {
        Queztl.Result result = run(program, arguments);
        assertThat(result.status()).as(result.toString()).isZero();
        assertThat(result.err()).doesNotContain("PodSecurity", "unknown field");
        return result.out();
    }

    /** Creates a namespace that enforces the Pod Security Standard {@code restricted}. */
    void createRestricted(String namespace) throws Exception {
        done("kubectl", "create", "namespace", namespace);
        done(
                "kubectl",
                "label",
                "namespace",
                namespace,
                "pod-security.kubernetes.io/enforce=restricted",
                "pod-security.kubernetes.io/warn=restricted");
        done("kubectl", "-n", namespace, "create", "serviceaccount", "default");
    }

    void await(String what, Callable<Boolean> condition) throws Exception {
        Awaitility.await(what)
                .pollInterval(Duration.ofMillis(500))
                .failFast(
                        "a server has ended",
                        () -> !servers.values().stream().allMatch(Process::isAlive))
                .until(condition);
    }

    @Override
    public void close() {
        servers.values().forEach(server -> server.destroyForcibly().onExit().join());
    }
}
