package io.queztl.e2e.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.Namespace;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.ServedNodes;
import io.queztl.e2e.support.Tool;
import io.queztl.limits.Evidence;
import io.queztl.limits.UnixSockets;
import io.queztl.testkit.Prerequisites;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionTimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * Podman with a store and a network namespace of its own, so that its images, bridges and firewall
 * rules are not the host's, and its containers reach nothing else.
 */
public final class TestPodman implements AutoCloseable {
    private final Namespace namespace;
    private final Path folder;
    private @Nullable Process service;

    /** Skips the test where podman cannot run. */
    public TestPodman() throws IOException, InterruptedException {
        for (String tool : List.of("podman", "runc", "iptables", "nsenter", "docker-compose")) {
            Prerequisites.require(Files.exists(Tool.find(tool)), "there is no command " + tool);
        }
        Prerequisites.require(
                Files.exists(Path.of("/usr/lib/podman/aardvark-dns")),
                "aardvark-dns is not installed");
        namespace = Namespace.create();
        folder = Evidence.newFolder();
        // Podman would raise the limits of open files and processes, which a host may forbid.
        Files.writeString(
                folder.resolve("containers.conf"),
                """
                [containers]
                default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
                log_driver = "k8s-file"
                [network]
                network_backend = "netavark"
                network_config_dir = "%1$s/networks"
                [engine]
                runtime = "runc"
                cgroup_manager = "cgroupfs"
                events_logger = "file"
                tmp_dir = "%1$s/tmp"
                """
                        .formatted(folder));
    }

    /** Returns a folder for the test's files, which only root can enter. */
    Path folder() {
        return folder;
    }

    /** Not 'ip netns exec', which hides the control groups. */
    private ProcessBuilder builder(List<String> arguments) {
        ProcessBuilder builder =
                new ProcessBuilder(
                        "nsenter",
                        "--net=/run/netns/" + namespace.name(),
                        "podman",
                        "--root=" + folder.resolve("store"),
                        "--runroot=" + folder.resolve("run"));
        builder.command().addAll(arguments);
        builder.environment().keySet().retainAll(List.of("PATH", "HOME"));
        builder.environment().put("CONTAINERS_CONF", folder.resolve("containers.conf").toString());
        return builder;
    }

    Queztl.Result run(String... arguments) throws IOException, InterruptedException {
        return Tool.result(builder(List.of(arguments)));
    }

    /** Returns the output of a command that must succeed. */
    String done(String... arguments) throws IOException, InterruptedException {
        Queztl.Result result = run(arguments);
        assertThat(result.status()).as(result.toString()).isZero();
        return result.out();
    }

    /** Returns the socket on which it serves Docker's API. */
    public Path socket() throws Exception {
        Path socket = folder.resolve("socket");
        if (service == null) {
            service =
                    builder(List.of("system", "service", "--time=0", "unix://" + socket))
                            .redirectErrorStream(true)
                            .redirectOutput(folder.resolve("service.log").toFile())
                            .start();
            ProcessHandle server = service.toHandle();
            await("Podman's socket", () -> UnixSockets.listens(server, socket));
        }
        return socket;
    }

    /** Runs Docker Compose on {@code deploy/compose.yaml}, with Podman as its engine. */
    void compose(String... arguments) throws Exception {
        Path socket = socket();
        ProcessBuilder builder =
                new ProcessBuilder(
                        "docker-compose",
                        "-p",
                        "test",
                        "-f",
                        Launcher.ROOT + "/deploy/compose.yaml");
        builder.command().addAll(List.of(arguments));
        builder.environment().keySet().retainAll(List.of("PATH"));
        builder.environment()
                .putAll(
                        Map.of(
                                "DOCKER_HOST",
                                "unix://" + socket,
                                "DOCKER_CONFIG",
                                folder.toString(),
                                "COMPOSE_HTTP_TIMEOUT",
                                "600",
                                "QUEZTL_CLUSTER_SECRET",
                                ServedNodes.SECRET,
                                "QUEZTL_CLUSTER_TIME_SCALE",
                                ServedNodes.timeScale()));
        Tool.run(builder);
    }

    /** Returns all that a container has printed. */
    String log(String container) throws IOException, InterruptedException {
        Queztl.Result result = run("logs", container);
        return result.out() + result.err();
    }

    void await(String what, Callable<Boolean> condition) throws Exception {
        try {
            Awaitility.await(what).pollInterval(Duration.ofSeconds(1)).until(condition);
        } catch (ConditionTimeoutException e) {
            // The commands' output is part of the evidence.
            for (String name : done("ps", "-a", "--format={{.Names}}").lines().toList()) {
                log(name);
            }
            throw e;
        }
    }

    void removeContainers() throws IOException, InterruptedException {
        done("rm", "--all", "--force", "--time=0", "--volumes", "--depend");
    }

    @Override
    public void close() throws IOException {
        try (namespace) {
            if (service != null) {
                service.destroyForcibly().onExit().join();
            }
            removeContainers();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
