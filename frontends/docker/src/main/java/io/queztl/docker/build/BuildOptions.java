package io.queztl.docker.build;

import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.dockerfile.Instruction;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.image.StoredImages;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The options of a build.
 *
 * @param arguments values for ARG
 * @param labels added to the image
 * @param target the last stage to build; empty for all
 * @param cached whether the results of earlier builds may be used in the stage with a name
 * @param pull whether registries are asked for newer base images
 * @param images what {@code --build-context} puts in the place of stages and images, by name
 * @param folders the same for folders of the client
 * @param host the {@code HostConfig} of each RUN
 * @param warnings about options that have no effect
 */
public record BuildOptions(
        Map<String, String> arguments,
        Map<String, String> labels,
        String target,
        Predicate<String> cached,
        boolean pull,
        Map<String, String> images,
        Map<String, BuildContext> folders,
        Map<String, @Nullable Object> host,
        List<String> warnings) {
    /** Parameters that are numbers, with their members of {@code HostConfig}. */
    private static final Map<String, String> NUMBERS =
            Map.of(
                    "memory", "Memory",
                    "shmsize", "ShmSize",
                    "cpushares", "CpuShares",
                    "cpuperiod", "CpuPeriod",
                    "cpuquota", "CpuQuota");

    /** Reads the query of {@code POST /build}. */
    static BuildOptions of(HttpExchange exchange) throws DockerException {
        requireThisPlatform(exchange.query("platform"));
        List<String> warnings = new ArrayList<>(exchange.warnings());
        boolean cached = !exchange.flag("nocache");
        return new BuildOptions(
                strings(exchange, "buildargs"),
                strings(exchange, "labels"),
                exchange.query("target"),
                _ -> cached,
                exchange.flag("pull"),
                Map.of(),
                Map.of(),
                host(exchange, warnings),
                warnings);
    }

    /**
     * Applies {@code cachefrom}: as in Docker, steps are then cached only for the sake of these
     * images. One of them must be stored, and have a step of this Dockerfile.
     */
    BuildOptions cachedFrom(HttpExchange exchange, StoredImages stored, List<Instruction> file)
            throws DockerException, IOException {
        if (!(json(exchange, "cachefrom") instanceof List<?> names) || names.isEmpty()) {
            return this;
        }
        for (Object name : names) {
            StoredImages.Stored image = stored.find(String.valueOf(name));
            for (JsonObject step :
                    image == null ? List.<JsonObject>of() : image.document().objects("history")) {
                String command = step.text("created_by");
                if (file.stream().anyMatch(each -> command.equals(each.source()))) {
                    return this;
                }
            }
        }
        return new BuildOptions(
                arguments, labels, target, _ -> false, pull, images, folders, host, warnings);
    }

    /** Refuses all platforms but that of guests. */
    public static void requireThisPlatform(String platform) throws DockerException {
        if (!platform.matches("(?i)|linux|(linux/)?(amd64|x86[_-]64)(/v[1-3])?")) {
            throw new DockerException(
                    DockerException.NOT_IMPLEMENTED,
                    "--platform: '%s' is not supported; use linux/amd64.".formatted(platform));
        }
    }

    private static Map<String, @Nullable Object> host(HttpExchange exchange, List<String> warnings)
            throws DockerException {
        Map<String, @Nullable Object> host = new LinkedHashMap<>();
        for (Map.Entry<String, String> each : NUMBERS.entrySet()) {
            String text = exchange.query(each.getKey());
            if (!text.matches("|-?[0-9]{1,18}")) {
                throw DockerException.invalid(
                        "'%s' must be a whole number.".formatted(each.getKey()));
            }
            if (!text.isEmpty() && Long.parseLong(text) > 0) {
                host.put(each.getValue(), Long.valueOf(text));
            }
        }
        String network = exchange.query("networkmode");
        if (!network.matches("|host|container:.*")) {
            host.put("NetworkMode", network);
        }
        host.put("ExtraHosts", exchange.query("extrahosts").lines().toList());
        if (exchange.has("rm") && !exchange.flag("rm")) {
            warnings.add("--rm=false has no effect: the VM of each step is always removed.");
        }
        host.put("Ulimits", json(exchange, "ulimits"));
        return host;
    }

    private static Map<String, String> strings(HttpExchange exchange, String name)
            throws DockerException {
        Map<String, String> strings = new LinkedHashMap<>();
        JsonObject.of(json(exchange, name))
                .members()
                .forEach((key, value) -> {
                    if (value != null) {
                        strings.put(key, value.toString());
                    }
                });
        return strings;
    }

    private static @Nullable Object json(HttpExchange exchange, String name)
            throws DockerException {
        try {
            return exchange.query(name).isEmpty() ? null : Json.parse(exchange.query(name));
        } catch (Json.SyntaxException e) {
            throw DockerException.invalid(
                    "'%s' is not valid JSON: %s.".formatted(name, e.getMessage()));
        }
    }
}
