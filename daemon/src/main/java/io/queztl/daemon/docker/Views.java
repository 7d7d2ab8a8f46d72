package io.queztl.daemon.docker;

import io.queztl.server.detached.VmRun;
import io.queztl.server.guest.VolumeStore;
import io.queztl.server.network.Network;
import io.queztl.server.network.NetworkStore;
import io.queztl.server.vm.Vms;
import io.queztl.vmm.config.Membership;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Containers as Docker describes them. */
final class Views {
    private static final Pattern PORT = Pattern.compile("(.*):([0-9]+)->([0-9]+)/(tcp|udp)");

    private Views() {}

    /** A state of a VM in Docker's words. */
    static String state(Vms.@Nullable Line line) {
        return line == null
                ? "exited"
                : switch (line.state()) {
                    case "created" -> "created";
                    case "ended" -> "exited";
                    case "paused" -> "paused";
                    default -> "running";
                };
    }

    /** The same for people. */
    private static String status(
            Container container, Vms.@Nullable Line line, @Nullable VmRun run) {
        String state = state(line);
        if (run == null || state.equals("created")) {
            return "Created";
        }
        Instant ended = run.ended();
        if (state.equals("exited")) {
            return "Exited (%d) %s ago"
                    .formatted(status(run), Ages.since(ended == null ? Instant.now() : ended));
        }
        String health = HealthRequest.status(container);
        return "Up "
                + Ages.since(run.started())
                + (state.equals("paused")
                        ? " (Paused)"
                        : switch (health) {
                            case "none" -> "";
                            case "starting" -> " (health: starting)";
                            default -> " (" + health + ")";
                        });
    }

    static int status(@Nullable VmRun run) {
        Integer status = run == null ? null : run.status();
        return status == null ? 0 : status;
    }

    /** A port of the host that leads to one of a container. */
    private record Port(String address, int number, int inside, String protocol) {}

    private static List<Port> ports(Vms.@Nullable Line line) {
        List<Port> ports = new ArrayList<>();
        List<String> shown = line == null ? null : line.ports();
        for (String text : shown == null ? List.<String>of() : shown) {
            Matcher m = PORT.matcher(text);
            if (m.matches()) {
                ports.add(
                        new Port(
                                m.group(1).replaceAll("[\\[\\]]", ""),
                                Integer.parseInt(m.group(2)),
                                Integer.parseInt(m.group(3)),
                                m.group(4)));
            }
        }
        return ports;
    }

    /** How one is in a list. */
    static Map<String, @Nullable Object> line(Container container, Vms.@Nullable Line line)
            throws DockerException {
        VmRun run = container.vm().run();
        Map<String, @Nullable Object> members = new LinkedHashMap<>();
        members.put("Id", container.id());
        members.put("Names", List.of("/" + container.vm().title()));
        members.put("Image", container.image());
        members.put("ImageID", StoredImages.idOf(container.vm().folder()));
        members.put("Command", String.join(" ", container.words()));
        members.put("Created", container.vm().facts().created().getEpochSecond());
        List<Map<String, Object>> ports = new ArrayList<>();
        for (Port port : ports(line)) {
            Map<String, Object> each = new LinkedHashMap<>();
            each.put("IP", port.address());
            each.put("PrivatePort", port.inside());
            each.put("PublicPort", port.number());
            each.put("Type", port.protocol());
            ports.add(each);
        }
        if (container.vm().running()) {
            ports.addAll(exposed(container, ports(line)));
        }
        members.put("Ports", ports);
        members.put("Labels", container.labels());
        members.put("State", state(line));
        members.put("Status", status(container, line, run));
        members.put("HostConfig", Map.of("NetworkMode", mode(container)));
        members.put("NetworkSettings", Map.of("Networks", networks(container, false)));
        members.put("Mounts", mounts(container));
        return members;
    }

    /** Ports that a container listens on by its own account, and that the host has none for. */
    private static List<Map<String, Object>> exposed(Container container, List<Port> published)
            throws DockerException {
        List<Map<String, Object>> ports = new ArrayList<>();
        for (String text : container.config().object("ExposedPorts").members().keySet()) {
            String[] parts = text.split("/", 2);
            String protocol = parts.length > 1 ? parts[1] : "tcp";
            if (parts[0].matches("[0-9]{1,5}")) {
                int number = Integer.parseInt(parts[0]);
                if (published.stream()
                        .noneMatch(p -> p.inside() == number && p.protocol().equals(protocol))) {
                    ports.add(Map.of("PrivatePort", number, "Type", protocol));
                }
            }
        }
        return ports;
    }

    private static String mode(Container container) throws DockerException {
        String mode = container.host().text("NetworkMode");
        return mode.isEmpty() ? "default" : mode;
    }

    /**
     * Addresses are those that others can use: none of a guest that is alone in its network.
     *
     * @param addresses whether they are wanted, for which each VM there is asked
     */
    private static Map<String, Object> networks(Container container, boolean addresses)
            throws DockerException {
        Map<String, Object> all = new LinkedHashMap<>();
        String builtIn = container.builtInNetwork();
        if (builtIn != null) {
            all.put(builtIn, endpoint(NetworkRoutes.id(builtIn), "", null));
        }
        for (Membership each : container.networks()) {
            Network network = find(each.network());
            String address =
                    addresses && network != null ? NetworkRoutes.address(network, container) : "";
            Map<String, @Nullable Object> endpoint =
                    endpoint(NetworkRoutes.id(each.network()), address, network);
            endpoint.put("Aliases", each.aliases());
            all.put(each.network(), endpoint);
        }
        return all;
    }

    private static @Nullable Network find(String word) {
        return NetworkStore.of(System.getenv()).find(word);
    }

    private static Map<String, @Nullable Object> endpoint(
            String id, String address, @Nullable Network network) {
        Network in = address.isEmpty() ? null : network;
        Map<String, @Nullable Object> endpoint = new LinkedHashMap<>();
        endpoint.put("IPAMConfig", null);
        endpoint.put("Links", null);
        endpoint.put("Aliases", null);
        endpoint.put("NetworkID", id);
        endpoint.put("EndpointID", in == null ? "" : id);
        endpoint.put("Gateway", in == null ? "" : in.gateway());
        endpoint.put("IPAddress", address);
        endpoint.put("IPPrefixLen", in == null ? 0 : Integer.parseInt(NetworkRoutes.bits(in)));
        endpoint.put("IPv6Gateway", "");
        endpoint.put("GlobalIPv6Address", "");
        endpoint.put("GlobalIPv6PrefixLen", 0);
        endpoint.put("MacAddress", "");
        return endpoint;
    }

    private static List<Map<String, Object>> mounts(Container container) throws DockerException {
        List<Map<String, Object>> mounts = new ArrayList<>();
        for (String bind : container.host().texts("Binds")) {
            String[] parts = bind.split(":", 3);
            mounts.add(mount(parts[0], parts.length > 1 ? parts[1] : "", !bind.endsWith(":ro")));
        }
        for (Fields each : container.host().objects("Mounts")) {
            if (each.text("Type").matches("bind|volume") && !each.text("Source").isEmpty()) {
                mounts.add(mount(each.text("Source"), each.text("Target"), !each.flag("ReadOnly")));
            }
        }
        return mounts;
    }

    private static Map<String, Object> mount(String source, String target, boolean writable) {
        Map<String, Object> mount = new LinkedHashMap<>();
        if (source.startsWith("/")) {
            mount.put("Type", "bind");
            mount.put("Source", source);
        } else {
            VolumeStore.Kept volume = VolumeStore.of(System.getenv()).find(source);
            mount.put("Type", "volume");
            mount.put("Name", source);
            mount.put("Source", volume == null ? "" : volume.folder().toString());
            mount.put("Driver", "local");
        }
        mount.put("Destination", target);
        mount.put("Mode", "");
        mount.put("RW", writable);
        mount.put("Propagation", "rprivate");
        return mount;
    }

    /** All that is known of one. */
    static Map<String, @Nullable Object> whole(Container container, Vms.@Nullable Line line)
            throws DockerException {
        VmRun run = container.vm().run();
        List<String> words = container.words();
        Map<String, @Nullable Object> members = new LinkedHashMap<>();
        members.put("Id", container.id());
        members.put("Created", container.vm().facts().created().toString());
        members.put("Path", words.isEmpty() ? "" : words.getFirst());
        members.put("Args", words.isEmpty() ? List.of() : words.subList(1, words.size()));
        members.put("State", state(container, line, run));
        members.put("Image", StoredImages.idOf(container.vm().folder()));
        members.put("ResolvConfPath", "");
        members.put("HostnamePath", "");
        members.put("HostsPath", "");
        members.put("LogPath", "");
        members.put("Name", "/" + container.vm().title());
        members.put("RestartCount", 0);
        members.put("Driver", "qcow2");
        members.put("Platform", "linux");
        members.put("MountLabel", "");
        members.put("ProcessLabel", "");
        members.put("AppArmorProfile", "");
        members.put("ExecIDs", null);
        members.put("HostConfig", container.host().members());
        Map<String, @Nullable Object> driver = new LinkedHashMap<>();
        driver.put("Name", "qcow2");
        driver.put("Data", null);
        members.put("GraphDriver", driver);
        members.put("Mounts", mounts(container));
        members.put("Config", container.config().members());
        members.put("NetworkSettings", network(container, line));
        return members;
    }

    private static Map<String, Object> state(
            Container container, Vms.@Nullable Line line, @Nullable VmRun run) {
        String state = state(line);
        boolean runs = state.equals("running") || state.equals("paused");
        Instant ended = run == null || runs ? null : run.ended();
        Map<String, Object> members = new LinkedHashMap<>();
        members.put("Status", state);
        members.put("Running", runs);
        members.put("Paused", state.equals("paused"));
        members.put("Restarting", false);
        String outcome = run == null || runs ? null : run.outcome();
        members.put("OOMKilled", VmRun.OUT_OF_MEMORY.equals(outcome));
        members.put("Dead", false);
        members.put("Pid", run == null || !runs ? 0 : run.pid());
        members.put("ExitCode", runs ? 0 : status(run));
        members.put("Error", run == null || run.commanded() || outcome == null ? "" : outcome);
        members.put("StartedAt", run == null ? Ages.NEVER : run.started().toString());
        members.put("FinishedAt", ended == null ? Ages.NEVER : ended.toString());
        Map<String, Object> health = HealthRequest.state(container);
        if (health != null) {
            members.put("Health", health);
        }
        return members;
    }

    private static Map<String, Object> network(Container container, Vms.@Nullable Line line)
            throws DockerException {
        Map<String, @Nullable Object> ports = new LinkedHashMap<>();
        for (String exposed : container.config().object("ExposedPorts").members().keySet()) {
            ports.put(exposed, null);
        }
        for (Port port : ports(line)) {
            String inside = port.inside() + "/" + port.protocol();
            List<Object> bindings = new ArrayList<>();
            if (ports.get(inside) instanceof List<?> before) {
                bindings.addAll(before);
            }
            bindings.add(
                    Map.of("HostIp", port.address(), "HostPort", String.valueOf(port.number())));
            ports.put(inside, bindings);
        }
        Map<String, Object> members = new LinkedHashMap<>();
        members.put("Bridge", "");
        members.put("SandboxID", "");
        members.put("SandboxKey", "");
        members.put("Ports", ports);
        members.put("Gateway", "");
        members.put("IPAddress", "");
        members.put("IPPrefixLen", 0);
        members.put("MacAddress", "");
        members.put("Networks", networks(container, container.vm().running()));
        return members;
    }
}
