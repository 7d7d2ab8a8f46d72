package io.queztl.docker;

import io.queztl.base.QueztlVersion;
import io.queztl.base.json.Json;
import io.queztl.docker.container.Container;
import io.queztl.docker.container.ContainerRoutes;
import io.queztl.docker.container.Containers;
import io.queztl.docker.container.VolumeRoutes;
import io.queztl.docker.http.Ages;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.Fields;
import io.queztl.docker.http.Filters;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.http.Routes;
import io.queztl.docker.image.ImageRoutes;
import io.queztl.docker.image.StoredImages;
import io.queztl.guests.oci.StepStore;
import io.queztl.node.Vms;
import io.queztl.store.vm.StoredVm;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/** What the engine is, and what happens in it. */
public final class SystemRoutes {
    /** Clients compare it with versions of Docker, whose API of that version this is. */
    private static final String LIKE = "25.0.0";

    /** An event, whatever it says. */
    private static final String HEALTH = "health_status";

    private static final int POLL_MILLIS = 100;

    private final Containers containers;

    private SystemRoutes(Containers containers) {
        this.containers = containers;
    }

    static void addTo(Routes routes, Containers containers) {
        SystemRoutes all = new SystemRoutes(containers);
        routes.add("GET", "/_ping", SystemRoutes::ping);
        routes.add("GET", "/version", SystemRoutes::version);
        routes.add("GET", "/info", all::info);
        routes.add("GET", "/events", all::events);
        routes.add("GET", "/system/df", all::usage);
    }

    /** 'Builder-Version' keeps clients from BuildKit. */
    private static void ping(HttpExchange call) throws IOException {
        call.answer(
                200,
                "text/plain; charset=utf-8",
                "OK",
                "Builder-Version: 1",
                "Cache-Control: no-cache");
    }

    private static String kernel() {
        return System.getProperty("os.version");
    }

    private static void version(HttpExchange call) throws IOException {
        Map<String, Object> details = new LinkedHashMap<>();
        details.put("ApiVersion", HttpExchange.VERSION);
        details.put("MinAPIVersion", "1.24");
        details.put("Os", "linux");
        details.put("Arch", "amd64");
        details.put("KernelVersion", kernel());
        details.put("GitCommit", "");
        details.put("GoVersion", "");
        details.put("BuildTime", "");
        Map<String, Object> members = new LinkedHashMap<>();
        members.put("Platform", Map.of("Name", "Queztl " + QueztlVersion.TEXT));
        members.put(
                "Components",
                List.of(Map.of("Name", "Engine", "Version", LIKE, "Details", details)));
        members.put("Version", LIKE);
        members.putAll(details);
        call.json(200, members);
    }

    private void info(HttpExchange call) throws IOException {
        List<Container> all = containers.list();
        Set<String> running = new HashSet<>();
        for (Container each : all) {
            if (each.vm().running()) {
                running.add(each.id());
            }
        }
        int paused = 0;
        for (Vms.Line line :
                running.isEmpty() ? List.<Vms.Line>of() : containers.vms().list(false)) {
            if (line.state().equals("paused") && running.contains(String.valueOf(line.id()))) {
                paused++;
            }
        }
        Map<String, @Nullable Object> members = new LinkedHashMap<>();
        members.put("ID", "queztl");
        members.put("Containers", all.size());
        members.put("ContainersRunning", running.size() - paused);
        members.put("ContainersPaused", paused);
        members.put("ContainersStopped", all.size() - running.size());
        members.put("Images", containers.images().list().size());
        members.put("Driver", "qcow2");
        members.put("DriverStatus", List.of());
        members.put(
                "Plugins",
                Map.of(
                        "Volume",
                        List.of(),
                        "Network",
                        List.of("bridge"),
                        "Log",
                        List.of("json-file")));
        members.put("MemoryLimit", true);
        members.put("SwapLimit", false);
        members.put("CpuCfsPeriod", true);
        members.put("CpuCfsQuota", true);
        members.put("PidsLimit", false);
        members.put("IPv4Forwarding", true);
        members.put("OomKillDisable", false);
        members.put("Debug", false);
        members.put("LoggingDriver", "json-file");
        members.put("CgroupDriver", "none");
        members.put("KernelVersion", kernel());
        members.put("OperatingSystem", "Queztl " + QueztlVersion.TEXT);
        members.put("OSType", "linux");
        members.put("Architecture", "x86_64");
        members.put("IndexServerAddress", "https://index.docker.io/v1/");
        members.put(
                "RegistryConfig",
                Map.of("InsecureRegistryCIDRs", List.of("127.0.0.0/8"), "IndexConfigs", Map.of()));
        members.put("NCPU", Runtime.getRuntime().availableProcessors());
        members.put("MemTotal", memory());
        members.put("DockerRootDir", "");
        members.put("Name", "queztl");
        members.put("Labels", List.of());
        members.put("ExperimentalBuild", false);
        members.put("ServerVersion", LIKE);
        members.put("Runtimes", Map.of("queztl", Map.of("path", "queztl")));
        members.put("DefaultRuntime", "queztl");
        members.put("Swarm", Map.of("LocalNodeState", "inactive"));
        members.put("LiveRestoreEnabled", true);
        members.put("SecurityOptions", List.of());
        members.put("Warnings", null);
        call.json(200, members);
    }

    private static long memory() throws IOException {
        for (String line : Files.readAllLines(Path.of("/proc/meminfo"))) {
            if (line.startsWith("MemTotal:")) {
                return Long.parseLong(line.replaceAll("[^0-9]", "")) << 10;
            }
        }
        return 0;
    }

    private void usage(HttpExchange call) throws DockerException, IOException {
        List<Map<String, @Nullable Object>> all = ImageRoutes.lines(containers.images().list());
        long bytes = 0;
        for (StoredImages.Stored each : containers.images().list()) {
            bytes += each.image().bytes();
        }
        Map<String, @Nullable Object> members = new LinkedHashMap<>();
        members.put("LayersSize", bytes);
        members.put("Images", wants(call, "image") ? all : null);
        members.put(
                "Containers",
                wants(call, "container")
                        ? ContainerRoutes.lines(containers, containers.list(), true)
                        : null);
        members.put("Volumes", wants(call, "volume") ? VolumeRoutes.usage() : null);
        members.put("BuildCache", wants(call, "build-cache") ? steps() : null);
        call.json(200, members);
    }

    private static boolean wants(HttpExchange call, String type) {
        return call.query("type").isEmpty() || call.query("type").lines().anyMatch(type::equals);
    }

    private static List<Map<String, Object>> steps() throws IOException {
        StepStore store = StoredImages.steps();
        List<Map<String, Object>> lines = new ArrayList<>();
        for (StepStore.Step each : store.list()) {
            Map<String, Object> line = new LinkedHashMap<>();
            line.put("ID", each.id());
            line.put("Type", "regular");
            line.put("Description", "");
            line.put("InUse", false);
            line.put("Shared", false);
            line.put("Size", store.bytes(each));
            line.put("CreatedAt", each.time(each.key()).toString());
            line.put("LastUsedAt", each.used().toString());
            line.put("UsageCount", 1);
            lines.add(line);
        }
        return lines;
    }

    // ---- events

    private void events(HttpExchange call)
            throws DockerException, IOException, InterruptedException {
        Filters filters = Filters.of(call, "container", "event", "image", "label", "type", "scope");
        Instant since =
                call.query("since").isEmpty() ? Instant.now() : time(call, "since", Instant.EPOCH);
        Instant until = time(call, "until", Instant.MAX);
        AtomicBoolean left = new AtomicBoolean();
        try (OutputStream out = call.stream("application/json")) {
            call.whenLeft(() -> left.set(true));
            containers
                    .vms()
                    .store()
                    .journal()
                    .follow(
                            line -> {
                                try {
                                    Map<String, Object> event = event(line, since, until, filters);
                                    if (event != null) {
                                        out.write(
                                                (Json.write(event) + "\n")
                                                        .getBytes(StandardCharsets.UTF_8));
                                    }
                                } catch (IOException e) {
                                    throw new UncheckedIOException(e);
                                }
                            },
                            () -> {
                                TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
                                return !left.get() && Instant.now().isBefore(until);
                            });
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
    }

    /** Seconds since 1970, with a fraction or without, or a time as in RFC 3339. */
    public static Instant time(HttpExchange call, String name, Instant otherwise)
            throws DockerException {
        String text = call.query(name);
        if (text.isEmpty() || text.equals("0")) {
            return otherwise;
        }
        Instant time = Ages.time(text);
        if (time == null) {
            throw new DockerException(
                    DockerException.BAD, "%s=%s is no time.".formatted(name, text));
        }
        return time;
    }

    /** A line of the journal as Docker has it; null if nobody wants it. */
    private @Nullable Map<String, Object> event(
            String line, Instant since, Instant until, Filters filters) throws IOException {
        Fields event;
        try {
            event = Fields.of(Json.parse(line));
            Instant time = Instant.parse(event.text("time"));
            if (time.isBefore(since) || time.isAfter(until)) {
                return null;
            }
            String action =
                    switch (event.text("event")) {
                        case "end" -> "die";
                        case "remove" -> "destroy";
                        case "healthy", "unhealthy" -> HEALTH + ": " + event.text("event");
                        default -> event.text("event");
                    };
            String id = event.text("id");
            String name = event.text("name");
            Map<String, String> attributes = new LinkedHashMap<>();
            Map<String, String> labels = event.strings("labels");
            String image = StoredImages.familiar(event.text("image"));
            StoredVm vm =
                    event.members().containsKey("labels")
                            ? null
                            : containers.vms().store().find(id);
            Container container = vm == null ? null : Container.of(vm);
            if (container != null) {
                // The process of a VM that an older Queztl has started notes neither.
                labels = container.labels();
                image = container.image();
            }
            List<String> imageNames = List.of(image, image.replaceFirst(":[^:/]*$", ""));
            attributes.putAll(labels);
            attributes.put("image", image);
            attributes.put("name", name);
            if (event.members().containsKey("status")) {
                attributes.put("exitCode", String.valueOf(event.number("status")));
            }
            boolean wanted =
                    filters.any("type", "container"::equals)
                            && filters.any("scope", "local"::equals)
                            && filters.any(
                                    "event",
                                    word ->
                                            action.equals(word)
                                                    || word.equals(HEALTH)
                                                            && action.startsWith(HEALTH))
                            && filters.any("image", imageNames::contains)
                            && filters.any(
                                    "container", word -> word.equals(name) || id.startsWith(word))
                            && filters.labels(labels);
            if (!wanted) {
                return null;
            }
            Map<String, Object> members = new LinkedHashMap<>();
            members.put("status", action);
            members.put("id", id);
            members.put("from", image);
            members.put("Type", "container");
            members.put("Action", action);
            members.put("Actor", Map.of("ID", id, "Attributes", attributes));
            members.put("scope", "local");
            members.put("time", time.getEpochSecond());
            members.put(
                    "timeNano", TimeUnit.SECONDS.toNanos(time.getEpochSecond()) + time.getNano());
            return members;
        } catch (Json.SyntaxException | DockerException e) {
            return null; // half a line of a process that was killed
        }
    }
}
