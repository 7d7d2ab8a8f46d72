package io.queztl.e2e.deploy;

import io.queztl.api.spec.Digest;
import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.Namespace;
import io.queztl.e2e.support.Tool;
import io.queztl.testkit.Prerequisites;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Kubernetes with one node that runs pods, in a network namespace that reaches nothing else. */
final class TestKubelet implements AutoCloseable {
    private static final Path SCRIPT =
            Launcher.ROOT.resolve("testing/e2e/containers/kubernetes-node.sh");
    private static final Path COREDNS = Launcher.ROOT.resolve("target/coredns/bin/coredns");

    private final Namespace namespace = Namespace.create();
    final TestKubernetes cluster =
            new TestKubernetes("nsenter", "--net=/run/netns/" + namespace.name());
    private @Nullable Process node;

    TestKubelet() throws IOException, InterruptedException {}

    /** Starts it with the images of an archive. */
    void start(String archive) throws Exception {
        for (Path program :
                List.of(Tool.find("containerd"), Path.of("/usr/lib/cni/bridge"), COREDNS)) {
            Prerequisites.require(
                    Files.exists(program), "there is no program " + program.getFileName());
        }
        cluster.start("*,-serviceaccount");
        cluster.serve(
                "kube-scheduler", "--kubeconfig=config", "--leader-elect=false", "--secure-port=0");
        ProcessBuilder builder = cluster.builder("bash", SCRIPT.toString(), pauseImage(), archive);
        builder.environment()
                .put(
                        "PATH",
                        "%s:%s:%s:/usr/sbin"
                                .formatted(
                                        Path.of(TestKubernetes.tool("kubelet")).getParent(),
                                        COREDNS.getParent(),
                                        System.getenv("PATH")));
        node = cluster.serve("node", builder);
        cluster.await(
                "the node", () -> cluster.done("kubectl", "get", "nodes").contains(" Ready "));
    }

    /** Writes the image of the process that holds a pod's namespaces. */
    private String pauseImage() throws Exception {
        Path folder = Files.createDirectory(cluster.folder().resolve("pause"));
        Tool.run("tar", "-C", "/bin", "-chf", folder + "/layer.tar", "busybox");
        byte[] layer = Files.readAllBytes(folder.resolve("layer.tar"));
        Files.writeString(
                folder.resolve("config.json"),
"""
{"os": "linux", "architecture": "amd64", "config": {"Entrypoint": ["/busybox", "sleep", "1d"]},
 "rootfs": {"type": "layers", "diff_ids": ["%s"]}}
"""
                        .formatted(Digest.of(layer)));
        Files.writeString(
                folder.resolve("manifest.json"),
"""
[{"Config": "config.json", "RepoTags": ["localhost/pause:1"], "Layers": ["layer.tar"]}]
""");
        Tool.run("tar", "-C", folder.toString(), "-cf", folder + ".tar", ".");
        return folder + ".tar";
    }

    /** Adds a volume that belongs to root, as a new disk does. */
    void addVolume(String name) throws Exception {
        create(
                "default",
"""
apiVersion: v1
kind: PersistentVolume
metadata: {name: %s}
spec:
  capacity: {storage: 20Gi}
  accessModes: [ReadWriteOnce]
  local: {path: "%s"}
  nodeAffinity:
    required:
      nodeSelectorTerms:
        - matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]
"""
                        .formatted(name, Files.createDirectory(cluster.folder().resolve(name))));
    }

    void create(String namespace, String yaml) throws Exception {
        Path file = Files.writeString(cluster.folder().resolve("object.yaml"), yaml);
        cluster.done("kubectl", "-n", namespace, "create", "-f", file.toString());
    }

    /** Returns where a pod's volume of the type {@code emptyDir} is on the host. */
    Path emptyDir(String podUid, String volume) {
        return cluster.folder()
                .resolve("kubelet/pods", podUid, "volumes/kubernetes.io~empty-dir", volume);
    }

    @Override
    public void close() throws IOException {
        try (namespace;
                cluster) {
            if (node != null) {
                node.getOutputStream().close();
                node.onExit().orTimeout(2, TimeUnit.MINUTES).join();
            }
        }
    }
}
