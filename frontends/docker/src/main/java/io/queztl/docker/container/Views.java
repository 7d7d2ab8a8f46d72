package io.queztl.docker.container;

import io.queztl.api.VmInfo;
import io.queztl.api.resource.Ipv6Settings;
import io.queztl.api.resource.NetworkInfo;
import io.queztl.api.resource.NetworkService;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.http.Ages;
import io.queztl.docker.http.Defaults;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.image.StoredImages;
import io.queztl.docker.network.Networks;
import io.queztl.docker.volume.Volumes;
import io.queztl.store.vm.ReadyNote;
import io.queztl.store.vm.Restarts;
import io.queztl.store.vm.VmRun;
import io.queztl.vmm.config.Membership;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Builds the responses of {@code docker ps} and {@code docker inspect}. */
public final class Views {
    private static final Pattern PORT = Pattern.compile("(.*):([0-9]+)->([0-9]+)/(tcp|udp)");

    private final StoredImages images;
    private final Networks networks;
    private final Volumes volumes;

    /** By network. Finding them queries each VM, so a list does it once. */
    private final Map<String, List<NetworkService.Member>> connected = new HashMap<>();

    /** By the name and the id that containers were created with. */
    private final Map<List<String>, String> imageNames = new HashMap<>();

    Views(Containers containers) {
        images = containers.images();
        networks = containers.networks();
        volumes = containers.volumes();
    }

    private List<NetworkService.Member> connected(NetworkInfo network) {
        return connected.computeIfAbsent(network.name(), _ -> networks.service().members(network));
    }

    /** Docker's name for the state of a VM. */
    public static String state(@Nullable VmInfo line) {
        return line == null
                ? "exited"
                : switch (line.state()) {
                    case "created" -> "created";
                    case "ended" -> "exited";
                    case VmInfo.DAMAGED -> "dead";
                    case "paused" -> "paused";
                    default -> "running";
                };
    }

    /** The state of a container, which is {@code restarting} while a restart is pending. */
    private static String state(Container container, @Nullable VmInfo line) {
        String state = state(line);
        return state.equals("exited") && container.active() ? "restarting" : state;
    }

    /** The STATUS column of {@code docker ps}. */
    private static String status(Container container, @Nullable VmInfo line, @Nullable VmRun run) {
        String state = state(container, line);
        if (line != null && state.equals("dead")) {
            return "Damaged: " + line.reason();
        }
        if (run == null || state.equals("created")) {
            return "Created";
        }
        Instant ended = run.ended();
        if (state.equals("exited") || state.equals("restarting")) {
            return "%s (%d) %s ago"
                    .formatted(
                            state.equals("exited") ? "Exited" : "Restarting",
                            status(run),
                            Ages.since(ended == null ? Instant.now() : ended));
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

    private static int status(@Nullable VmRun run) {
        Integer status = run == null ? null : run.status();
        return status == null ? 0 : status;
    }

    /** A published port. */
    private record Port(String address, int number, int inside, String protocol) {}

    private static List<Port> ports(@Nullable VmInfo line) {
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

    /** A container's entry in a list. */
    Map<String, @Nullable Object> line(Container container, @Nullable VmInfo line)
            throws DockerException {
        VmRun run = container.vm().run();
        Map<String, @Nullable Object> members = new LinkedHashMap<>();
        members.put("Id", container.id());
        members.put("Names", List.of("/" + container.vm().title()));
        String image = StoredImages.idOf(container.vm().folder());
        members.put(
                "Image",
                imageNames.computeIfAbsent(
                        List.of(container.image(), image),
                        _ -> images.shownName(container.image(), image)));
        members.put("ImageID", image);
        members.put("Command", String.join(" ", container.arguments()));
        members.put("Created", container.vm().metadata().created().getEpochSecond());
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
        members.put("State", state(container, line));
        members.put("SizeRw", null);
        members.put("SizeRootFs", null);
        members.put("Status", status(container, line, run));
        members.put("HostConfig", Map.of("NetworkMode", mode(container)));
        members.put("NetworkSettings", Map.of("Networks", networks(container)));
        members.put("Mounts", mounts(container));
        return members;
    }

    /** The exposed ports that are not published. */
    private static List<Map<String, Object>> exposed(Container container, List<Port> published) {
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

    private static String mode(Container container) {
        String mode = container.host().text("NetworkMode");
        return mode.isEmpty() ? "default" : mode;
    }

    /**
     * A container's endpoints. One that has not joined the default network is shown there without
     * an address.
     */
    private Map<String, Object> networks(Container container) {
        Map<String, Object> all = new LinkedHashMap<>();
        if (container.networkOwner() != null) {
            return all; // clients look at the owner's
        }
        String builtIn = container.builtInNetwork();
        if (builtIn != null) {
            Map<String, @Nullable Object> endpoint = endpoint(networks.id(builtIn), "", null);
            endpoint.put("MacAddress", container.macAddress(null));
            all.put(builtIn, endpoint);
        }
        for (Membership each : container.networks()) {
            NetworkInfo network = networks.usable(each.network());
            NetworkService.Member member =
                    network != null && container.vm().running()
                            ? Networks.member(connected(network), container.vm())
                            : null;
            String address = member == null ? "" : member.address();
            Map<String, @Nullable Object> endpoint =
                    endpoint(networks.id(each.network()), address, network);
            if (member != null
                    && member.ipv6() != null
                    && network != null
                    && network.ipv6() instanceof Ipv6Settings ipv6) {
                endpoint.put("GlobalIPv6Address", member.ipv6());
                endpoint.put("GlobalIPv6PrefixLen", Networks.ipv6PrefixLength(network));
                endpoint.put("IPv6Gateway", ipv6.gateway());
            }
            JsonObject requested = container.endpoint(each.network(), networks.id(each.network()));
            endpoint.put("MacAddress", container.macAddress(each.network()));
            endpoint.put("DriverOpts", requested.get("DriverOpts"));
            if (!each.network().equals(Membership.DEFAULT)) {
                List<String> names = new ArrayList<>(List.of(container.vm().title()));
                names.addAll(each.aliases());
                names.add(Container.shortId(container.id()));
                endpoint.put("Aliases", each.aliases());
                endpoint.put("DNSNames", names.stream().distinct().toList());
            }
            JsonObject addresses = requested.object("IPAMConfig");
            if (each.address() != null || JsonObject.isNonZero(addresses.members())) {
                endpoint.put(
                        "IPAMConfig",
                        Map.of(
                                "IPv4Address", Objects.requireNonNullElse(each.address(), ""),
                                "IPv6Address", addresses.text("IPv6Address"),
                                "LinkLocalIPs", addresses.textOrTexts("LinkLocalIPs")));
            }
            if (!each.links().isEmpty()) {
                endpoint.put(
                        "Links",
                        each.links().entrySet().stream()
                                .map(link -> link.getValue() + ":" + link.getKey())
                                .toList());
            }
            all.put(each.network(), endpoint);
        }
        return all;
    }

    private static Map<String, @Nullable Object> endpoint(
            String id, String address, @Nullable NetworkInfo network) {
        NetworkInfo in = address.isEmpty() ? null : network;
        Map<String, @Nullable Object> endpoint = Defaults.ENDPOINT.complete(Map.of());
        endpoint.put("NetworkID", id);
        endpoint.put("EndpointID", in == null ? "" : id);
        endpoint.put("Gateway", in == null ? "" : Networks.gateway(in));
        endpoint.put("IPAddress", address);
        endpoint.put("IPPrefixLen", in == null ? 0 : Networks.prefixLength(in));
        return endpoint;
    }

    private List<Map<String, Object>> mounts(Container container) throws DockerException {
        List<Map<String, Object>> mounts = new ArrayList<>();
        container.mounts().forEach(point -> mounts.add(point.describe(volumes.service())));
        for (JsonObject each : container.host().objects("Mounts")) {
            if (each.text("Type").equals("tmpfs")) {
                Map<String, Object> mount = new LinkedHashMap<>();
                List.of("Name", "Source", "Driver", "Mode", "Propagation")
                        .forEach(name -> mount.put(name, ""));
                mount.put("Type", "tmpfs");
                mount.put("Destination", each.text("Target"));
                mount.put("RW", !each.flag("ReadOnly"));
                mounts.add(mount);
            }
        }
        return mounts;
    }

    /** The response of {@code docker inspect}. */
    Map<String, @Nullable Object> whole(Container container, @Nullable VmInfo line)
            throws DockerException {
        VmRun run = container.vm().run();
        List<String> arguments = container.arguments();
        Map<String, @Nullable Object> members = new LinkedHashMap<>();
        members.put("Id", container.id());
        members.put("Created", container.vm().metadata().created().toString());
        members.put("Path", arguments.isEmpty() ? "" : arguments.getFirst());
        members.put(
                "Args", arguments.isEmpty() ? List.of() : arguments.subList(1, arguments.size()));
        members.put("State", state(container, line, run));
        members.put("Image", StoredImages.idOf(container.vm().folder()));
        members.put("ResolvConfPath", "");
        members.put("HostnamePath", "");
        members.put("HostsPath", "");
        members.put("LogPath", "");
        members.put("Name", "/" + container.vm().title());
        members.put(
                "RestartCount",
                Restarts.count(container.vm()) + (Restarts.pending(container.vm()) ? 1 : 0));
        if (!container.labels().getOrDefault(ReadyLabel.NAME, "false").equals("false")) {
            ReadyNote note = ReadyNote.of(container.vm());
            members.put(
                    "ReadySnapshot",
                    new TreeMap<>(
                            Map.of(
                                    "Used",
                                    !note.snapshot().isEmpty(),
                                    "Id",
                                    note.snapshot(),
                                    "Reason",
                                    note.reason())));
        }
        members.put("Driver", "qcow2");
        members.put("Platform", "linux");
        members.put("MountLabel", "");
        members.put("ProcessLabel", "");
        members.put("AppArmorProfile", "");
        members.put("ExecIDs", null);
        members.put("HostConfig", Defaults.HOST_CONFIG.complete(container.currentHost()));
        members.put("SizeRw", null);
        members.put("SizeRootFs", null);
        Map<String, @Nullable Object> driver = new LinkedHashMap<>();
        driver.put("Name", "qcow2");
        driver.put("Data", null);
        members.put("GraphDriver", driver);
        members.put("Mounts", mounts(container));
        members.put("Config", Defaults.CONFIG.complete(container.config().members()));
        members.put("NetworkSettings", network(container, line));
        return members;
    }

    private static Map<String, Object> state(
            Container container, @Nullable VmInfo line, @Nullable VmRun run) {
        String state = state(container, line);
        boolean restarting = state.equals("restarting");
        boolean runs = state.equals("running") || state.equals("paused");
        Instant ended = run == null || runs ? null : run.ended();
        Map<String, Object> members = new LinkedHashMap<>();
        members.put("Status", state);
        members.put("Running", runs || restarting);
        members.put("Paused", state.equals("paused"));
        members.put("Restarting", restarting);
        String outcome = run == null || runs ? null : run.outcome();
        members.put(
                "OOMKilled",
                VmRun.OUT_OF_MEMORY.equals(outcome) || run != null && run.oomKilled() != null);
        members.put("Dead", state.equals("dead"));
        members.put("Pid", run == null || !runs ? 0 : run.pid());
        members.put("ExitCode", runs ? 0 : status(run));
        members.put("Error", run == null || run.commanded() || outcome == null ? "" : outcome);
        if (line != null && state.equals("dead")) {
            members.put("Error", "damaged: " + line.reason());
        }
        members.put("StartedAt", run == null ? Ages.NEVER : run.started().toString());
        members.put("FinishedAt", ended == null ? Ages.NEVER : ended.toString());
        Map<String, Object> health = HealthRequest.state(container);
        if (health != null) {
            members.put("Health", health);
        }
        return members;
    }

    private Map<String, @Nullable Object> network(Container container, @Nullable VmInfo line) {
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
        members.put("Ports", ports);
        members.put("MacAddress", container.macAddress(null));
        Map<String, Object> endpoints = networks(container);
        members.put("Networks", endpoints);
        if (endpoints.get(Membership.DEFAULT) instanceof Map<?, ?> endpoint) {
            for (String name : List.of("EndpointID", "Gateway", "IPAddress", "IPPrefixLen")) {
                members.put(name, Objects.requireNonNull(endpoint.get(name)));
            }
        }
        return Defaults.NETWORK_SETTINGS.complete(members);
    }
}
