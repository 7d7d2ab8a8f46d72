package io.queztl.docker.build;

import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.HttpExchange;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The options of a build.
 *
 * @param arguments values for ARG
 * @param labels added to the image
 * @param target the last stage to build; empty for all
 * @param platforms an image is built for each; none if the client has named none
 * @param host the {@code HostConfig} of each RUN
 * @param warnings about options that have no effect
 */
public record BuildOptions(
        Map<String, String> arguments,
        Map<String, String> labels,
        String target,
        List<Platform> platforms,
        CacheOptions cache,
        Names names,
        Layers layers,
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

    private static final int MAX_PLATFORMS = 32;

    /**
     * What the names in {@code FROM} and {@code --from} mean.
     *
     * @param pull whether registries are asked for newer images
     * @param images what {@code --build-context} puts in the place of stages and images, by name
     * @param results those of these images that other targets of a bake have built
     * @param folders like the images, for folders of the client
     */
    public record Names(
            boolean pull,
            Map<String, String> images,
            Map<String, List<BuiltImage>> results,
            Map<String, BuildContext> folders) {
        /** Whether {@code --build-context} has a name. */
        boolean isReplaced(String name) {
            return folders.containsKey(name) || images.containsKey(name);
        }
    }

    /**
     * What becomes of the layers of the steps.
     *
     * @param squashed whether the image has one for all
     * @param redated whether no file in them is later than {@code SOURCE_DATE_EPOCH}
     */
    public record Layers(boolean squashed, boolean redated) {
        public static final Layers AS_BUILT = new Layers(false, false);
    }

    /** Reads the query of {@code POST /build}. */
    public static BuildOptions of(HttpExchange exchange) throws DockerException {
        List<String> warnings = new ArrayList<>(exchange.warnings());
        boolean cached = !exchange.flag("nocache");
        List<CacheOptions.Import> imports = new ArrayList<>();
        if (json(exchange, "cachefrom") instanceof List<?> names) {
            names.forEach(name -> imports.add(new CacheOptions.Import(String.valueOf(name), null)));
        }
        return new BuildOptions(
                strings(exchange, "buildargs"),
                strings(exchange, "labels"),
                exchange.query("target"),
                platforms(exchange.query("platform")),
                new CacheOptions(_ -> cached, imports, !BuildRoutes.wantsBuildKit(exchange), false),
                new Names(exchange.flag("pull"), Map.of(), Map.of(), Map.of()),
                new Layers(exchange.flag("squash"), false),
                host(exchange, warnings),
                warnings);
    }

    /** Reads a list with commas. */
    public static List<Platform> platforms(String text) throws DockerException {
        Set<Platform> platforms = new LinkedHashSet<>();
        for (String each : text.isEmpty() ? List.<String>of() : List.of(text.split(","))) {
            platforms.add(Platform.parse(each));
        }
        if (platforms.size() > MAX_PLATFORMS) {
            throw DockerException.invalid(
                    "--platform: the limit is %d platforms.".formatted(MAX_PLATFORMS));
        }
        return List.copyOf(platforms);
    }

    /** The same with {@link Layers#redated}. */
    public BuildOptions redated() {
        return new BuildOptions(
                arguments,
                labels,
                target,
                platforms,
                cache,
                names,
                new Layers(layers.squashed, true),
                host,
                warnings);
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

    /** A parameter that is JSON; null if it is absent. */
    public static @Nullable Object json(HttpExchange exchange, String name) throws DockerException {
        try {
            return exchange.query(name).isEmpty() ? null : Json.parse(exchange.query(name));
        } catch (Json.SyntaxException e) {
            throw DockerException.invalid(
                    "'%s' is not valid JSON: %s.".formatted(name, e.getMessage()));
        }
    }
}
