package io.queztl.docker.testcontainers;

import io.queztl.api.spec.HostGateway;
import io.queztl.docker.container.Container;
import io.queztl.docker.container.Containers;
import io.queztl.docker.http.Ages;
import io.queztl.docker.http.Defaults;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.Fields;
import io.queztl.docker.http.Frames;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.image.ImageRoutes;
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
 * Testcontainers' own containers, which the engine plays itself: their images are never pulled, and
 * a guest could not do what they do. Answers what clients ask of them.
 */
public final class BuiltinContainers {
    /** What a test run's things are labelled with. */
    private static final String SESSION = "org\\.testcontainers\\.session-?[iI]d";

    private static final Pattern CONTAINER =
            Pattern.compile("/(containers|exec|networks)/([^/]+)(?:/([a-z]+))?");

    /** How clients in several languages ask a container whether its port is open. */
    private static final Pattern PORT_CHECK =
            Pattern.compile("/proc/net/tcp|/dev/tcp/localhost/|nc -vz ");

    private static final int POLL_MILLIS = 200;

    /** Tests that were killed delete none. */
    private static final Duration REMEMBERED = Duration.ofHours(1);

    /** Which there are, by their images; mirrors put names in front. */
    private enum Kind {
        RYUK("ryuk", "8080/tcp") {
            @Override
            BuiltinContainer make(String name, Fields order, Containers containers) {
                return new Reaper(containers, name);
            }
        },
        SSHD("sshd", "22/tcp") {
            @Override
            BuiltinContainer make(String name, Fields order, Containers containers)
                    throws DockerException {
                return new PortForwarder(order, containers);
            }
        };

        private final Pattern image;

        /** The container's, which is one of the host's here. */
        private final String port;

        Kind(String image, String port) {
            this.image = Pattern.compile("(.+/)?testcontainers/" + image + "(:[^/@]+)?(@.+)?");
            this.port = port;
        }

        abstract BuiltinContainer make(String name, Fields order, Containers containers)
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
     * One of them, as a container.
     *
     * @param order as a client has asked for it
     */
    private record Played(
            String id,
            String name,
            Kind kind,
            Fields order,
            Instant created,
            BuiltinContainer part) {}

    private final Containers containers;
    private final Map<String, Played> all = new ConcurrentHashMap<>();

    public BuiltinContainers(Containers containers) {
        this.containers = containers;
        containers.onStarted(this::started);
    }

    /** The test run that something belongs to; empty if that is none. */
    static String session(Map<String, String> labels) {
        return labels.entrySet().stream()
                .filter(label -> label.getKey().matches(SESSION))
                .map(Map.Entry::getValue)
                .findFirst()
                .orElse("");
    }

    /**
     * Whether something is there for a test run. Containers that several runs use are of none: they
     * are the next one's as well.
     */
    public static boolean isOf(String session, Map<String, String> labels) {
        String own = session(labels);
        return own.isEmpty() || own.equals(session);
    }

    /** Whether tests may need one of them. */
    public boolean needed() {
        return all.values().stream().anyMatch(each -> each.part.runs());
    }

    private void started(Container container) {
        for (Played each : all.values()) {
            if (each.part instanceof PortForwarder forwarder && forwarder.runs()) {
                forwarder.tell(container);
            }
        }
    }

    /**
     * Answers a request if it is about one of them.
     *
     * @param path without the version
     */
    public boolean answer(HttpExchange call, String path)
            throws DockerException, IOException, InterruptedException {
        if (path.startsWith("/images/")) {
            return image(call, path);
        }
        if (call.method().equals("POST") && path.equals("/containers/create")) {
            return create(call);
        }
        Matcher asked = CONTAINER.matcher(path);
        Played played = asked.matches() ? find(asked.group(2)) : null;
        if (played == null) {
            return false;
        }
        String what = asked.group(3) == null ? "" : asked.group(3);
        switch (asked.group(1)) {
            case "exec" -> exec(call, played, what);
            case "networks" -> network(call, played, what);
            default -> answer(call, played, what);
        }
        return true;
    }

    private @Nullable Played find(String word) {
        for (Played each : all.values()) {
            if (word.length() >= 4 && each.id.startsWith(word) || each.name.equals(word)) {
                return each;
            }
        }
        return null;
    }

    private static boolean image(HttpExchange call, String path) throws IOException {
        String name =
                path.equals("/images/create")
                        ? call.query("fromImage")
                        : path.replaceFirst("^/images/", "").replaceFirst("/json$", "");
        Kind kind = Kind.of(name);
        if (kind == null) {
            return false;
        }
        if (call.method().equals("POST")) {
            try (OutputStream out = call.stream("application/json")) {
                ImageRoutes.say(out, Map.of("status", "Status: Image is up to date for " + name));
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
        call.json(200, members);
        return true;
    }

    private boolean create(HttpExchange call) throws DockerException, IOException {
        Fields body = new Fields(call.json());
        Kind kind = Kind.of(body.text("Image"));
        if (kind == null) {
            return false;
        }
        byte[] random = new byte[32];
        RandomGenerator.of("SecureRandom").nextBytes(random);
        String id = HexFormat.of().formatHex(random);
        String name = call.query("name");
        Instant old = Instant.now().minus(REMEMBERED);
        all.values()
                .removeIf(each ->
                        !each.part.runs()
                                && (each.name.equals(name) || each.created.isBefore(old)));
        String title = name.isEmpty() ? "testcontainers-" + id.substring(0, 12) : name;
        BuiltinContainer part = kind.make(title, body, containers);
        Played _ = all.put(id, new Played(id, title, kind, body, Instant.now(), part));
        call.json(201, Map.of("Id", id, "Warnings", List.of()));
        return true;
    }

    private static DockerException refused(String what) {
        return new DockerException(
                DockerException.UNKNOWN_HERE,
                "this container is a part of the engine here, and has no '%s'.".formatted(what));
    }

    private void answer(HttpExchange call, Played played, String what)
            throws DockerException, IOException, InterruptedException {
        switch (what) {
            case "json" -> call.json(200, describe(played));
            case "start" -> {
                played.part.start();
                call.nothing(204);
            }
            case "logs" -> logs(call, played.part);
            case "stop", "kill" -> {
                played.part.close();
                call.nothing(204);
            }
            case "exec" -> {
                // Tests look whether its port is open before they connect.
                if (!PORT_CHECK
                        .matcher(String.join(" ", new Fields(call.json()).texts("Cmd")))
                        .find()) {
                    throw refused(what);
                }
                call.json(201, Map.of("Id", played.id));
            }
            case "" -> {
                played.part.close();
                Played _ = all.remove(played.id);
                call.nothing(204);
            }
            default -> throw refused(what);
        }
    }

    private static void exec(HttpExchange call, Played played, String what)
            throws DockerException, IOException {
        switch (what) {
            case "start" -> call.takeOver(false).endOutput();
            case "json" -> {
                Map<String, Object> members = new LinkedHashMap<>();
                members.put("ID", played.id);
                members.put("ContainerID", played.id);
                members.put("Running", false);
                members.put("ExitCode", played.part.runs() ? 0 : 1);
                call.json(200, members);
            }
            default -> throw refused(what);
        }
    }

    /** Containers are to be in its network, which they need not. */
    private static void network(HttpExchange call, Played played, String what)
            throws DockerException, IOException {
        switch (what) {
            case "" ->
                    call.json(
                            200,
                            Map.of("Id", played.id, "Name", played.name, "Containers", Map.of()));
            case "connect", "disconnect" -> call.nothing(200);
            default -> throw refused(what);
        }
    }

    private static void logs(HttpExchange call, BuiltinContainer part)
            throws IOException, InterruptedException {
        AtomicBoolean left = new AtomicBoolean();
        try (OutputStream out = call.stream("application/vnd.docker.multiplexed-stream")) {
            if (part.runs()) {
                Frames.stream(out, Frames.OUTPUT)
                        .write("Started\n".getBytes(StandardCharsets.US_ASCII));
            }
            if (call.flag("follow")) {
                call.whenLeft(() -> left.set(true));
                while (part.runs() && !left.get()) {
                    TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
                }
            }
        }
    }

    private static Map<String, Object> describe(Played played) throws DockerException {
        boolean runs = played.part.runs();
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
        state.put("StartedAt", runs ? played.created.toString() : Ages.NEVER);
        state.put("FinishedAt", Ages.NEVER);
        Map<String, Object> ports =
                runs
                        ? Map.of(
                                played.kind.port,
                                List.of(
                                        Map.of(
                                                "HostIp",
                                                "127.0.0.1",
                                                "HostPort",
                                                String.valueOf(played.part.port()))))
                        : Map.of();
        Map<String, @Nullable Object> config = new LinkedHashMap<>(played.order.members());
        Object host = config.remove("HostConfig");
        Map<String, Object> members = new LinkedHashMap<>();
        members.put("Id", played.id);
        members.put("Name", "/" + played.name);
        members.put("Created", played.created.toString());
        members.put("Path", "testcontainers");
        members.put("Args", List.of());
        members.put("State", state);
        members.put("Image", played.order.text("Image"));
        members.put("HostConfig", Defaults.HOST_CONFIG.complete(Fields.of(host).members()));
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
                                Map.of("NetworkID", played.id, "IPAddress", HostGateway.CLOSED)),
                        "IPAddress",
                        "",
                        "Gateway",
                        ""));
        return members;
    }
}
