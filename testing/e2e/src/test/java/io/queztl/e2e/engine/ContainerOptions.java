package io.queztl.e2e.engine;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import tools.jackson.databind.JsonNode;

/** Generates the requests that create containers. */
final class ContainerOptions {
    /** The port on which a server answers with its page. */
    static final int PORT = 8080;

    private static final String SERVER =
            "trap 'echo term; exit 3' TERM; trap 'exit 4' QUIT; trap ': >/dev/shm/usr1' USR1;"
                    + " echo out; echo errors >&2; httpd -p %d -h /www; while :; do /bin/sleep 1000 & wait; done"
                            .formatted(PORT);

    /** Stands for {@link Engine#bound}. */
    private static final String BOUND = "@BOUND@";

    private final Random random;
    private final Map<String, Object> config = new TreeMap<>();
    private final Map<String, Object> host = new TreeMap<>();

    ContainerOptions(Random random, Names names, String name) {
        this.random = random;
        boolean server = random.nextInt(8) > 0;
        config.put(
                "Image", random.nextInt(6) > 0 ? names.base() : Names.any(random, names.images()));
        config.put(
                "Cmd",
                List.of(
                        "/bin/sh",
                        "-c",
                        server ? SERVER : "echo $A; pwd; id -u; exit " + random.nextInt(3)));
        config.put(
                "Labels",
                Map.of("kind", server ? "server" : "job", "group", "g" + random.nextInt(2)));
        config.put("HostConfig", host);
        if (!names.base().equals(config.get("Image"))) {
            config.put("StopSignal", "SIGTERM"); // see differences.txt
        }
        chooseProcess();
        chooseLimits();
        chooseMounts();
        chooseNetwork(name);
    }

    /** Sets a member in one case of four. */
    private void maybe(Map<String, Object> object, String member, Object... choices) {
        if (random.nextInt(4) == 0) {
            object.put(member, choices[random.nextInt(choices.length)]);
        }
    }

    private void chooseProcess() {
        maybe(
                config,
                "Env",
                List.of("A=1"),
                List.of("A=x y", "B="),
                List.of("IMAGE=other", "HOME=/data"));
        maybe(config, "User", "app", "1000", "1234:5678", "app:root");
        maybe(config, "WorkingDir", "/data", "/tmp");
        maybe(config, "StopSignal", "SIGQUIT", "3");
        maybe(host, "GroupAdd", List.of("77"), List.of("staff", "78"));
        maybe(host, "CapDrop", List.of("CHOWN"), List.of("ALL"));
        maybe(host, "SecurityOpt", List.of("no-new-privileges"));
    }

    /** Each size of a VM needs a cached guest, so there are few. */
    private void chooseLimits() {
        maybe(host, "Memory", 512L << 20);
        maybe(host, "NanoCpus", 1_500_000_000L);
        maybe(host, "PidsLimit", 100, 300);
        maybe(host, "ShmSize", 32L << 20);
        maybe(
                host,
                "Ulimits",
                List.of(
                        Map.of("Name", "nofile", "Soft", 512, "Hard", 1024),
                        Map.of("Name", "nproc", "Soft", 900, "Hard", 1000)));
    }

    private void chooseMounts() {
        List<String> binds = new ArrayList<>();
        if (random.nextBoolean()) {
            binds.add(
                    Names.any(random, Names.VOLUMES)
                            + ":/vol"
                            + (random.nextInt(5) == 0 ? ":ro" : ""));
        } else {
            maybe(config, "Volumes", Map.of("/vol", Map.of()));
        }
        if (random.nextInt(3) == 0) {
            binds.add(BOUND + ":/bind" + (random.nextInt(5) == 0 ? ":ro" : ""));
        }
        host.put("Binds", binds);
        maybe(host, "Tmpfs", Map.of("/scratch", "size=8m"), Map.of("/scratch", "size=8m,mode=700"));
        if (random.nextInt(10) == 0) {
            host.put("ReadonlyRootfs", true);
        }
    }

    private void chooseNetwork(String name) {
        String network =
                Names.any(random, List.of("bridge", "bridge", "n0", "n0", "n0", "n1", "none"));
        host.put("NetworkMode", network);
        maybe(config, "Hostname", "host-" + name);
        maybe(host, "ExtraHosts", List.of("extra:192.0.2.7"));
        if (network.equals("none")) {
            return;
        }
        maybe(host, "DnsSearch", List.of("example.test"));
        maybe(host, "Sysctls", Map.of("net.ipv4.tcp_keepalive_time", "123"));
        if (random.nextBoolean()) {
            config.put("ExposedPorts", Map.of(PORT + "/tcp", Map.of()));
            host.put("PortBindings", Map.of(PORT + "/tcp", List.of(Map.of("HostPort", ""))));
        }
        if (Names.NETWORKS.contains(network)) {
            config.put(
                    "NetworkingConfig",
                    Map.of(
                            "EndpointsConfig",
                            Map.of(network, Map.of("Aliases", List.of("alias-" + name)))));
        }
    }

    /** Returns the body of the request to one engine. */
    JsonNode body(Engine engine) throws IOException {
        return Reply.JSON.readTree(
                Reply.JSON.writeValueAsString(config).replace(BOUND, engine.bound().toString()));
    }

    @Override
    public String toString() {
        return config.toString().replace(SERVER, "SERVER");
    }
}
