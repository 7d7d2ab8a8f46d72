package io.queztl.cluster.network;

import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.process.HostProgram;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Runs iproute2's {@code ip} and {@code bridge}. Failures have a message without a full stop. */
record IpRoute(Home home) {
    /** An interface of the host; an alias or master that it lacks is empty. */
    record Interface(String name, String alias, String master) {}

    /** BusyBox has an {@code ip} too, but no {@code bridge}. */
    boolean isInstalled() {
        return find("ip") != null && find("bridge") != null;
    }

    List<Interface> interfaces() throws IOException, InterruptedException {
        return objects(run("ip", List.of("-json", "link", "show"))).stream()
                .map(each ->
                        new Interface(
                                text(each, "ifname"), text(each, "ifalias"), text(each, "master")))
                .toList();
    }

    /** The remote addresses to which a VXLAN interface sends the frames for a MAC address. */
    List<String> destinations(String name, String mac) throws IOException, InterruptedException {
        return objects(run("bridge", List.of("-json", "fdb", "show", "dev", name))).stream()
                .filter(each -> text(each, "mac").equals(mac) && each.containsKey("dst"))
                .map(each -> text(each, "dst"))
                .toList();
    }

    /** Adds an interface of a type, which its settings follow. */
    void add(String name, String... type) throws IOException, InterruptedException {
        run("ip", List.of("link", "add", "name", name, "type"), type);
    }

    /** Keeps an interface that is down from getting an IPv6 address, if the kernel has IPv6. */
    void withoutLinkLocal(String name) throws IOException, InterruptedException {
        if (Files.exists(Path.of("/proc/net/if_inet6"))) {
            link("set", "dev", name, "addrgenmode", "none");
        }
    }

    void link(String... arguments) throws IOException, InterruptedException {
        run("ip", List.of("link"), arguments);
    }

    void forwarding(String... arguments) throws IOException, InterruptedException {
        run("bridge", List.of("fdb"), arguments);
    }

    private @Nullable Path find(String program) {
        Path found = HostProgram.find(program, home);
        Path system = Path.of("/sbin", program);
        return found == null && Files.isExecutable(system) ? system : found;
    }

    private String run(String program, List<String> first, String... rest)
            throws IOException, InterruptedException {
        Path file = find(program);
        if (file == null) {
            throw new IOException(
                    "the program '%s' is missing; install iproute2".formatted(program));
        }
        List<String> command = new ArrayList<>(List.of(file.toString()));
        command.addAll(first);
        command.addAll(List.of(rest));
        ProcessBuilder builder = HostProgram.builder(command, home).redirectErrorStream(true);
        builder.environment().put("LC_ALL", "C");
        Process process = builder.start();
        try {
            String output =
                    new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8)
                            .strip();
            if (process.waitFor() == 0) {
                return output;
            }
            throw new IOException(
                    output.contains("not permitted")
                            ? "its daemon does not run as root; use a network without a bridge"
                            : "'%s' failed: %s"
                                    .formatted(
                                            String.join(" ", command),
                                            output.replaceFirst("\\.$", "")));
        } finally {
            process.destroy();
        }
    }

    private static List<Map<?, ?>> objects(String json) throws IOException {
        try {
            List<Map<?, ?>> all = new ArrayList<>();
            if (!json.isEmpty() && Json.parse(json) instanceof List<?> items) {
                for (Object item : items) {
                    if (item instanceof Map<?, ?> object) {
                        all.add(object);
                    }
                }
            }
            return all;
        } catch (Json.SyntaxException e) {
            throw new IOException("iproute2 printed invalid JSON", e);
        }
    }

    private static String text(Map<?, ?> object, String key) {
        return object.get(key) instanceof String value ? value : "";
    }
}
