package io.queztl.docker.testcontainers;

import io.queztl.api.resource.NetworkInfo;
import io.queztl.docker.container.Container;
import io.queztl.docker.container.ContainerFacts;
import io.queztl.docker.container.ExtraHosts;
import io.queztl.docker.container.UnstoredContainers;
import io.queztl.docker.http.Ages;
import io.queztl.docker.http.Defaults;
import io.queztl.docker.network.Networks;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Describes a built-in container as {@code docker ps}, {@code inspect} and {@code stats} do. */
record BuiltinViews(BuiltinContainer container, BuiltinContainer.State state, Networks networks) {
    private static final String LOOPBACK = "127.0.0.1";

    BuiltinViews(BuiltinContainer container, Networks networks) {
        this(container, container.state(), networks);
    }

    private String imageName() {
        return container.request().text("Image");
    }

    private String mode() {
        String mode = container.request().object("HostConfig").text("NetworkMode");
        return mode.isEmpty() ? "default" : mode;
    }

    private Map<String, Map<String, @Nullable Object>> endpoints() {
        Map<String, Map<String, @Nullable Object>> all = new TreeMap<>();
        for (String word : container.networks()) {
            NetworkInfo network =
                    !word.matches("|default|bridge")
                                    && networks.usable(word) instanceof NetworkInfo named
                            ? named
                            : NetworkInfo.DEFAULT;
            Map<String, @Nullable Object> endpoint = Defaults.ENDPOINT.complete(Map.of());
            // Clients connect each container to sshd's network, which none needs.
            boolean own =
                    container.image() == BuiltinImage.SSHD && network.equals(NetworkInfo.DEFAULT);
            endpoint.put("NetworkID", own ? container.id() : networks.id(network.name()));
            endpoint.put("EndpointID", container.id());
            endpoint.put("Gateway", Networks.gateway(network));
            endpoint.put("IPAddress", ExtraHosts.BUILT_IN);
            endpoint.put("IPPrefixLen", Networks.prefixLength(NetworkInfo.DEFAULT));
            all.put(network.name(), endpoint);
        }
        return all;
    }

    UnstoredContainers.Listed listed() {
        Map<String, Map<String, @Nullable Object>> endpoints = endpoints();
        Map<String, @Nullable Object> line = new LinkedHashMap<>();
        line.put("Id", container.id());
        line.put("Names", List.of("/" + container.name()));
        line.put("Image", imageName());
        line.put("ImageID", BuiltinImage.id(imageName()));
        line.put("Command", container.image().program());
        line.put("Created", container.created().getEpochSecond());
        line.put(
                "Ports",
                state.port() != 0
                        ? List.of(
                                Map.of(
                                        "IP",
                                        LOOPBACK,
                                        "PrivatePort",
                                        container.image().port(),
                                        "PublicPort",
                                        state.port(),
                                        "Type",
                                        "tcp"))
                        : List.of());
        line.put("Labels", container.labels());
        line.put("State", state.status());
        line.put("SizeRw", null);
        line.put("SizeRootFs", null);
        line.put("Status", status());
        line.put("HostConfig", Map.of("NetworkMode", mode()));
        line.put("NetworkSettings", Map.of("Networks", endpoints));
        line.put("Mounts", List.of());
        List<String> joined = new ArrayList<>(endpoints.keySet());
        endpoints.keySet().forEach(name -> joined.add(networks.id(name)));
        return new UnstoredContainers.Listed(
                new ContainerFacts(
                        container.id(),
                        container.name(),
                        imageName(),
                        BuiltinImage.id(imageName()),
                        container.labels(),
                        container.created(),
                        state.isActive(),
                        state.ended() == null ? null : (Integer) state.exitStatus(),
                        "none",
                        joined,
                        List.of()),
                line);
    }

    private String status() {
        if (state.ended() instanceof Instant ended) {
            return "Exited (%d) %s ago".formatted(state.exitStatus(), Ages.since(ended));
        }
        return state.started() instanceof Instant started
                ? "Up " + Ages.since(started) + (state.is("paused") ? " (Paused)" : "")
                : "Created";
    }

    Map<String, @Nullable Object> whole() {
        String port = container.image().port() + "/tcp";
        Map<String, @Nullable Object> config = new LinkedHashMap<>(container.request().members());
        config.put("Hostname", Container.shortId(container.id()));
        config.put("Labels", container.labels());
        config.put("Env", container.variables());
        config.put("ExposedPorts", container.image().exposedPorts());
        Map<String, Map<String, @Nullable Object>> endpoints = endpoints();
        Map<String, @Nullable Object> settings =
                new LinkedHashMap<>(endpoints.getOrDefault("bridge", Map.of()));
        settings.put("Networks", endpoints);
        settings.put(
                "Ports",
                state.port() != 0
                        ? Map.of(
                                port,
                                List.of(
                                        Map.of(
                                                "HostIp",
                                                LOOPBACK,
                                                "HostPort",
                                                String.valueOf(state.port()))))
                        : Map.of());
        Map<String, @Nullable Object> members = new LinkedHashMap<>();
        members.put("Id", container.id());
        members.put("Name", "/" + container.name());
        members.put("Created", container.created().toString());
        members.put("Path", container.image().program());
        members.put("Args", List.of());
        members.put("State", stateMembers());
        members.put("Image", BuiltinImage.id(imageName()));
        for (String name :
                List.of(
                        "ResolvConfPath",
                        "HostnamePath",
                        "HostsPath",
                        "LogPath",
                        "MountLabel",
                        "ProcessLabel",
                        "AppArmorProfile")) {
            members.put(name, "");
        }
        List.of("ExecIDs", "SizeRw", "SizeRootFs").forEach(name -> members.put(name, null));
        members.put("RestartCount", 0);
        members.put("Driver", "built-in");
        members.put("Platform", "linux");
        members.put("GraphDriver", Map.of("Name", "built-in", "Data", Map.of()));
        members.put(
                "HostConfig",
                Defaults.HOST_CONFIG.complete(container.request().object("HostConfig").members()));
        members.put("Mounts", List.of());
        members.put("Config", Defaults.CONFIG.complete(config));
        members.put("NetworkSettings", Defaults.NETWORK_SETTINGS.complete(settings));
        return members;
    }

    private Map<String, Object> stateMembers() {
        Map<String, Object> members = new LinkedHashMap<>();
        members.put("Status", state.status());
        members.put("Running", state.isActive());
        members.put("Paused", state.is("paused"));
        members.put("Restarting", false);
        members.put("OOMKilled", false);
        members.put("Dead", false);
        members.put("Pid", state.isActive() ? ProcessHandle.current().pid() : 0);
        members.put("ExitCode", state.exitStatus());
        members.put("Error", "");
        members.put("StartedAt", Objects.toString(state.started(), Ages.NEVER));
        members.put("FinishedAt", Objects.toString(state.ended(), Ages.NEVER));
        return members;
    }

    Map<String, Object> processes() {
        return Map.of(
                "Titles",
                List.of("UID", "PID", "CMD"),
                "Processes",
                List.of(List.of("root", "1", container.image().program())));
    }

    /** What it uses is the daemon's. */
    Map<String, Object> statistics() {
        Map<String, Object> processor = Map.of("cpu_usage", Map.of("total_usage", 0));
        return Map.of(
                "id",
                container.id(),
                "name",
                "/" + container.name(),
                "read",
                Instant.now().toString(),
                "preread",
                Instant.now().minusSeconds(1).toString(),
                "pids_stats",
                Map.of(),
                "blkio_stats",
                Map.of(),
                "cpu_stats",
                processor,
                "precpu_stats",
                processor,
                "memory_stats",
                Map.of());
    }
}
