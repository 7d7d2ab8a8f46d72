package io.queztl.docker;

import io.queztl.api.VmInfo;
import io.queztl.base.QueztlVersion;
import io.queztl.docker.build.CacheRecord;
import io.queztl.docker.cluster.Engines;
import io.queztl.docker.container.Container;
import io.queztl.docker.container.ContainerList;
import io.queztl.docker.container.Containers;
import io.queztl.docker.container.UnstoredContainers;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.http.Routes;
import io.queztl.docker.image.ImageRoutes;
import io.queztl.docker.volume.VolumeRoutes;
import io.queztl.guests.registry.DockerSettings;
import io.queztl.linux.UsableMemory;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** {@code /version}, {@code /info}, {@code /events} and {@code /system/df}. */
public final class SystemRoutes {
    /** The Docker release that has this API version; clients compare against it. */
    private static final String LIKE = "25.0.0";

    private final Containers containers;

    private SystemRoutes(Containers containers) {
        this.containers = containers;
    }

    static void addTo(Routes routes, Containers containers, Engines engines) {
        SystemRoutes all = new SystemRoutes(containers);
        routes.add("GET", "/_ping", SystemRoutes::ping);
        routes.add("GET", "/version", SystemRoutes::version);
        routes.add("GET", "/info", all::info);
        routes.add("GET", "/events", exchange -> EventStream.send(exchange, containers, engines));
        routes.add("GET", "/system/df", all::usage);
        routes.add("GET", "/plugins", exchange -> exchange.json(200, List.of()));
    }

    /** 'Builder-Version' makes clients without buildx use the classic {@code /build}. */
    private static void ping(HttpExchange exchange) throws IOException {
        exchange.answer(
                200,
                "text/plain; charset=utf-8",
                "OK",
                "Builder-Version: 1",
                "Cache-Control: no-cache");
    }

    private static String kernel() {
        return System.getProperty("os.version");
    }

    private static void version(HttpExchange exchange) throws IOException {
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
                List.of(
                        Map.of("Name", "Engine", "Version", LIKE, "Details", details),
                        Map.of("Name", "Queztl", "Version", QueztlVersion.TEXT)));
        members.put("Version", LIKE);
        members.putAll(details);
        exchange.json(200, members);
    }

    private void info(HttpExchange exchange) throws IOException {
        List<Container> all = containers.list();
        Set<String> running = new HashSet<>();
        for (Container each : all) {
            if (each.vm().running()) {
                running.add(each.id());
            }
        }
        int paused = 0;
        for (VmInfo line : running.isEmpty() ? List.<VmInfo>of() : containers.node().list(false)) {
            if (line.state().equals("paused") && running.contains(String.valueOf(line.id()))) {
                paused++;
            }
        }
        Map<String, @Nullable Object> members = new LinkedHashMap<>();
        members.put("ID", "queztl");
        int total = all.size();
        int active = running.size();
        for (UnstoredContainers.Listed each : containers.unstored().list()) {
            total++;
            active += each.facts().active() ? 1 : 0;
            paused += "paused".equals(each.line().get("State")) ? 1 : 0;
        }
        members.put("Containers", total);
        members.put("ContainersRunning", active - paused);
        members.put("ContainersPaused", paused);
        members.put("ContainersStopped", total - active);
        members.put("SystemTime", Instant.now().toString());
        members.put("Images", containers.images().list().size());
        members.put("Driver", "qcow2");
        members.put("DriverStatus", List.of());
        members.put(
                "Plugins",
                Map.of(
                        "Volume",
                        List.of("local"),
                        "Network",
                        List.of("bridge", "host", "null"),
                        "Log",
                        List.of("json-file")));
        members.put("MemoryLimit", true);
        members.put("SwapLimit", false);
        members.put("CpuCfsPeriod", true);
        members.put("CpuCfsQuota", true);
        members.put("PidsLimit", true);
        members.put("IPv4Forwarding", true);
        members.put("OomKillDisable", false);
        members.put("Debug", false);
        members.put("LoggingDriver", "json-file");
        members.put("CgroupDriver", "none");
        members.put("CgroupVersion", "2");
        members.put("KernelVersion", kernel());
        members.put("OperatingSystem", "Queztl " + QueztlVersion.TEXT);
        members.put("OSType", "linux");
        members.put("Architecture", "x86_64");
        members.put("IndexServerAddress", "https://index.docker.io/v1/");
        List<String> warnings = new ArrayList<>();
        try {
            members.put(
                    "RegistryConfig", registries(DockerSettings.read(containers.node().home())));
        } catch (IOException e) {
            warnings.add("WARNING: " + e.getMessage());
        }
        members.put("NCPU", Runtime.getRuntime().availableProcessors());
        members.put("MemTotal", UsableMemory.measure().totalBytes());
        members.put("DockerRootDir", "");
        members.put("Name", "queztl");
        members.put("Labels", List.of());
        members.put("ExperimentalBuild", false);
        members.put("ServerVersion", LIKE);
        members.put(
                "Runtimes",
                Map.of("queztl", Map.of("path", "queztl"), "runc", Map.of("path", "queztl")));
        members.put("DefaultRuntime", "queztl");
        members.put("Swarm", Map.of("LocalNodeState", "inactive"));
        members.put("LiveRestoreEnabled", true);
        members.put("SecurityOptions", List.of());
        members.put("Warnings", warnings.isEmpty() ? null : warnings);
        exchange.json(200, members);
    }

    private static Map<String, Object> registries(DockerSettings settings) {
        List<String> mirrors = settings.mirrors().stream().map(each -> each + "/").toList();
        List<String> blocks = new ArrayList<>(List.of("127.0.0.0/8"));
        Map<String, Object> named = new LinkedHashMap<>();
        for (String each : settings.insecure()) {
            if (each.contains("/")) {
                blocks.add(each);
            } else {
                named.put(
                        each,
                        Map.of(
                                "Name",
                                each,
                                "Mirrors",
                                List.of(),
                                "Secure",
                                false,
                                "Official",
                                false));
            }
        }
        return Map.of("InsecureRegistryCIDRs", blocks, "IndexConfigs", named, "Mirrors", mirrors);
    }

    private void usage(HttpExchange exchange) throws DockerException, IOException {
        List<Map<String, @Nullable Object>> all = ImageRoutes.lines(containers.images().list());
        List<Map<String, @Nullable Object>> users =
                ContainerList.lines(containers, containers.list(), wants(exchange, "container"));
        Map<@Nullable Object, Integer> counts = new HashMap<>();
        users.forEach(container -> counts.merge(container.get("ImageID"), 1, Integer::sum));
        for (Map<String, @Nullable Object> image : all) {
            image.put("Containers", counts.getOrDefault(image.get("Id"), 0));
        }
        containers.images().addSharedSizes(all);
        long bytes = containers.images().bytes(containers.images().list());
        Map<String, @Nullable Object> members = new LinkedHashMap<>();
        members.put("LayersSize", bytes);
        members.put("Images", wants(exchange, "image") ? all : null);
        members.put("Containers", wants(exchange, "container") ? users : null);
        members.put(
                "Volumes",
                wants(exchange, "volume") ? VolumeRoutes.usage(containers.volumes()) : null);
        members.put("BuildCache", wants(exchange, "build-cache") ? steps() : null);
        exchange.json(200, members);
    }

    private static boolean wants(HttpExchange exchange, String type) {
        return exchange.query("type").isEmpty()
                || exchange.query("type").lines().anyMatch(type::equals);
    }

    private List<Map<String, Object>> steps() throws IOException {
        List<Map<String, Object>> lines = new ArrayList<>();
        for (CacheRecord each : CacheRecord.list(containers.node().home())) {
            Map<String, Object> line = new LinkedHashMap<>();
            line.put("ID", each.id());
            line.put("Type", each.type());
            line.put("Description", "");
            line.put("InUse", false);
            line.put("Shared", false);
            line.put("Size", each.bytes());
            line.put("CreatedAt", each.created().toString());
            line.put("LastUsedAt", each.used().toString());
            line.put("UsageCount", 1);
            lines.add(line);
        }
        return lines;
    }
}
