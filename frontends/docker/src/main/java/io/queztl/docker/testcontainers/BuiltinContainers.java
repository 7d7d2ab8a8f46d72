package io.queztl.docker.testcontainers;

import io.queztl.api.spec.HostGateway;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.container.Container;
import io.queztl.docker.container.Containers;
import io.queztl.docker.http.Ages;
import io.queztl.docker.http.Defaults;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.Frames;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.http.JsonLines;
import io.queztl.docker.image.StoredImages;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.random.RandomGenerator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Handles the requests for Testcontainers' helper containers, which the engine implements itself
 * because they cannot work in a guest. Their images are never pulled.
 */
public final class BuiltinContainers {
    /** The label that names a test session. */
    private static final String SESSION = "org\\.testcontainers\\.session-?[iI]d";

    private static final Pattern CONTAINER =
            Pattern.compile("/(containers|exec|networks)/([^/]+)(?:/([a-z]+))?");

    /** How clients in several languages ask a container whether its port is open. */
    private static final Pattern PORT_CHECK =
            Pattern.compile("/proc/net/tcp|/dev/tcp/localhost/|nc -vz ");

    private static final int POLL_MILLIS = 200;

    /** How long a stopped one is listed: killed tests never remove theirs. */
    private static final Duration REMEMBERED = Duration.ofHours(1);

    /** The kinds, by image name; mirrors add a prefix to it. */
    private enum Kind {
        RYUK("ryuk", "8080/tcp") {
            @Override
            BuiltinContainer create(String name, JsonObject request, Containers containers) {
                return new Reaper(containers, name);
            }
        },
        SSHD("sshd", "22/tcp") {
            @Override
            BuiltinContainer create(String name, JsonObject request, Containers containers)
                    throws DockerException {
                return new PortForwarder(request, containers);
            }
        };

        private final Pattern image;

        /** The container's port, which is published on the host. */
        private final String port;

        Kind(String image, String port) {
            this.image = Pattern.compile("(.+/)?testcontainers/" + image + "(:[^/@]+)?(@.+)?");
            this.port = port;
        }

        abstract BuiltinContainer create(String name, JsonObject request, Containers containers)
                throws DockerException;

        static @Nullable Kind of(String image) {
            for (Kind each : values()) {
                if (each.image.matcher(image).matches()) {
                    return each;
                }
            }
            return null;
        }
    }

    /**
     * A built-in container with what clients can inspect.
     *
     * @param request the request that created it
     */
    private record Entry(
            String id,
            String name,
            Kind kind,
            JsonObject request,
            Instant created,
            BuiltinContainer part) {}

    private final Containers containers;
    private final Map<String, Entry> all = new ConcurrentHashMap<>();

    public BuiltinContainers(Containers containers) {
        this.containers = containers;
        containers.onStarted(this::started);
    }

    /** The test session in these labels; empty if there is none. */
    static String session(Map<String, String> labels) {
        return labels.entrySet().stream()
                .filter(label -> label.getKey().matches(SESSION))
                .map(Map.Entry::getValue)
                .findFirst()
                .orElse("");
    }

    /**
     * Whether a container belongs to a session. Reused containers have no session label, and belong
     * to every session.
     */
    public static boolean isOf(String session, Map<String, String> labels) {
        String own = session(labels);
        return own.isEmpty() || own.equals(session);
    }

    /** Whether any of them is running. */
    public boolean needed() {
        return all.values().stream().anyMatch(each -> each.part.runs());
    }

    private void started(Container container) {
        for (Entry each : all.values()) {
            if (each.part instanceof PortForwarder forwarder && forwarder.runs()) {
                forwarder.send(container);
            }
        }
    }

    /**
     * Handles a request if it concerns a built-in container or its image.
     *
     * @param path without the version
     */
    public boolean answer(HttpExchange exchange, String path)
            throws DockerException, IOException, InterruptedException {
        if (path.startsWith("/images/")) {
            return image(exchange, path);
        }
        if (exchange.method().equals("POST") && path.equals("/containers/create")) {
            return create(exchange);
        }
        Matcher asked = CONTAINER.matcher(path);
        Entry entry = asked.matches() ? find(asked.group(2)) : null;
        if (entry == null) {
            return false;
        }
        String what = asked.group(3) == null ? "" : asked.group(3);
        switch (asked.group(1)) {
            case "exec" -> exec(exchange, entry, what);
            case "networks" -> network(exchange, entry, what);
            default -> answer(exchange, entry, what);
        }
        return true;
    }

    private @Nullable Entry find(String word) {
        for (Entry each : all.values()) {
            if (word.length() >= 4 && each.id.startsWith(word) || each.name.equals(word)) {
                return each;
            }
        }
        return null;
    }

    private static boolean image(HttpExchange exchange, String path) throws IOException {
        String name =
                path.equals("/images/create")
                        ? exchange.query("fromImage")
                        : path.replaceFirst("^/images/", "").replaceFirst("/json$", "");
        Kind kind = Kind.of(name);
        if (kind == null) {
            return false;
        }
        if (exchange.method().equals("POST")) {
            try (OutputStream out = exchange.stream("application/json")) {
                JsonLines.write(out, Map.of("status", "Status: Image is up to date for " + name));
            }
            return true;
        }
        Map<String, Object> members = new LinkedHashMap<>();
        members.put("Id", StoredImages.id(name.getBytes(StandardCharsets.UTF_8)));
        members.put("RepoTags", List.of(name));
        members.put("RepoDigests", List.of());
        members.put("Created", "2020-01-01T00:00:00Z");
        members.put("Architecture", "amd64");
        members.put("Os", "linux");
        members.put("Size", 0);
        members.put("Config", Map.of("ExposedPorts", Map.of(kind.port, Map.of())));
        exchange.json(200, members);
        return true;
    }

    private boolean create(HttpExchange exchange) throws DockerException, IOException {
        JsonObject body = new JsonObject(exchange.json());
        Kind kind = Kind.of(body.text("Image"));
        if (kind == null) {
            return false;
        }
        byte[] random = new byte[32];
        RandomGenerator.of("SecureRandom").nextBytes(random);
        String id = HexFormat.of().formatHex(random);
        String name = exchange.query("name");
        Instant old = Instant.now().minus(REMEMBERED);
        all.values()
                .removeIf(each ->
                        !each.part.runs()
                                && (each.name.equals(name) || each.created.isBefore(old)));
        String title = name.isEmpty() ? "testcontainers-" + id.substring(0, 12) : name;
        BuiltinContainer part = kind.create(title, body, containers);
        all.put(id, new Entry(id, title, kind, body, Instant.now(), part));
        exchange.json(201, Map.of("Id", id, "Warnings", List.of()));
        return true;
    }

    private static DockerException refused(String what) {
        return new DockerException(
                DockerException.NOT_IMPLEMENTED,
                "'%s' is not supported: this container is built into the engine.".formatted(what));
    }

    private void answer(HttpExchange exchange, Entry entry, String what)
            throws DockerException, IOException, InterruptedException {
        switch (what) {
            case "json" -> exchange.json(200, describe(entry));
            case "start" -> {
                entry.part.start();
                exchange.empty(204);
            }
            case "logs" -> logs(exchange, entry.part);
            case "stop", "kill" -> {
                entry.part.close();
                exchange.empty(204);
            }
            case "exec" -> {
                // Tests check that its port is open before they connect.
                if (!PORT_CHECK
                        .matcher(
                                String.join(
                                        " ", new JsonObject(exchange.json()).textOrTexts("Cmd")))
                        .find()) {
                    throw refused(what);
                }
                exchange.json(201, Map.of("Id", entry.id));
            }
            case "" -> {
                entry.part.close();
                all.remove(entry.id);
                exchange.empty(204);
            }
            default -> throw refused(what);
        }
    }

    private static void exec(HttpExchange exchange, Entry entry, String what)
            throws DockerException, IOException {
        switch (what) {
            case "start" -> exchange.hijack(false).endOutput();
            case "json" -> {
                Map<String, Object> members = new LinkedHashMap<>();
                members.put("ID", entry.id);
                members.put("ContainerID", entry.id);
                members.put("Running", false);
                members.put("ExitCode", entry.part.runs() ? 0 : 1);
                exchange.json(200, members);
            }
            default -> throw refused(what);
        }
    }

    /** Clients connect containers to its network; that is accepted, and is not needed. */
    private static void network(HttpExchange exchange, Entry entry, String what)
            throws DockerException, IOException {
        switch (what) {
            case "" ->
                    exchange.json(
                            200,
                            Map.of("Id", entry.id, "Name", entry.name, "Containers", Map.of()));
            case "connect", "disconnect" -> exchange.empty(200);
            default -> throw refused(what);
        }
    }

    private static void logs(HttpExchange exchange, BuiltinContainer part)
            throws IOException, InterruptedException {
        AtomicBoolean left = new AtomicBoolean();
        try (OutputStream out = exchange.stream("application/vnd.docker.multiplexed-stream")) {
            if (part.runs()) {
                Frames.stream(out, Frames.OUTPUT)
                        .write("Started\n".getBytes(StandardCharsets.US_ASCII));
            }
            if (exchange.flag("follow")) {
                exchange.onDisconnect(() -> left.set(true));
                while (part.runs() && !left.get()) {
                    TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
                }
            }
        }
    }

    private static Map<String, Object> describe(Entry entry) {
        boolean runs = entry.part.runs();
        Map<String, Object> state = new LinkedHashMap<>();
        state.put("Status", runs ? "running" : "created");
        state.put("Running", runs);
        state.put("Paused", false);
        state.put("Restarting", false);
        state.put("OOMKilled", false);
        state.put("Dead", false);
        state.put("Pid", runs ? ProcessHandle.current().pid() : 0);
        state.put("ExitCode", 0);
        state.put("Error", "");
        state.put("StartedAt", runs ? entry.created.toString() : Ages.NEVER);
        state.put("FinishedAt", Ages.NEVER);
        Map<String, Object> ports =
                runs
                        ? Map.of(
                                entry.kind.port,
                                List.of(
                                        Map.of(
                                                "HostIp",
                                                "127.0.0.1",
                                                "HostPort",
                                                String.valueOf(entry.part.port()))))
                        : Map.of();
        Map<String, @Nullable Object> config = new LinkedHashMap<>(entry.request.members());
        Object host = config.remove("HostConfig");
        Map<String, Object> members = new LinkedHashMap<>();
        members.put("Id", entry.id);
        members.put("Name", "/" + entry.name);
        members.put("Created", entry.created.toString());
        members.put("Path", "testcontainers");
        members.put("Args", List.of());
        members.put("State", state);
        members.put("Image", entry.request.text("Image"));
        members.put("HostConfig", Defaults.HOST_CONFIG.complete(JsonObject.of(host).members()));
        members.put("Mounts", List.of());
        members.put("Config", Defaults.CONFIG.complete(config));
        members.put(
                "NetworkSettings",
                Map.of(
                        "Ports",
                        ports,
                        "Networks",
                        // Other containers find it at their own gateway.
                        Map.of(
                                "bridge",
                                Map.of("NetworkID", entry.id, "IPAddress", HostGateway.CLOSED)),
                        "IPAddress",
                        "",
                        "Gateway",
                        ""));
        return members;
    }
}
