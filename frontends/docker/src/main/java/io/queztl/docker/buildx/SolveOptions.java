package io.queztl.docker.buildx;

import io.queztl.devices.net.user.UserNetworkOptions;
import io.queztl.docker.build.BuildContext;
import io.queztl.docker.build.BuildOptions;
import io.queztl.docker.build.CacheOptions;
import io.queztl.docker.dockerfile.DockerfileException;
import io.queztl.docker.grpc.Message;
import io.queztl.docker.http.DockerException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The options that a client gives to BuildKit's Dockerfile frontend. */
record SolveOptions(Map<String, String> all) {
    /** The address that clients put in the place of {@code host-gateway}. */
    static final String HOST_GATEWAY = UserNetworkOptions.DEFAULT.gateway();

    // Fields of the gateway's SolveRequest.
    private static final int OPTIONS = 3;
    private static final int INPUTS = 13;

    private static final String UPLOAD = "http://buildkit-session";
    private static final String LOCAL = "local:";
    private static final String TARGET = "input:";

    private static final Pattern ULIMIT = Pattern.compile("(\\w+)=(-?[0-9]{1,18}):(-?[0-9]{1,18})");

    /** The options that are applied, and those that only serve BuildKit's own bookkeeping. */
    private static final Pattern KNOWN =
            Pattern.compile(
                    "filename|target|platform|no-cache|image-resolve-mode|force-network-mode"
                            + "|add-hosts|shm-size|ulimit|context|dockerfilekey|frontend\\.caps"
                            + "|cache-imports|cache-from"
                            + "|(build-arg|label|context|input-metadata|local-sessionid|sharedkey|vcs):.*",
                    Pattern.DOTALL);

    /**
     * Reads those of a request. A context that is the result of another target becomes its image.
     */
    static SolveOptions of(Message request) throws IOException {
        Map<String, String> images = new HashMap<>();
        for (Message input : request.messages(INPUTS)) {
            images.put(TARGET + input.text(1), ImageDefinition.image(input.message(2)));
        }
        Map<String, String> all = request.map(OPTIONS);
        all.replaceAll((name, value) ->
                name.startsWith("context:") ? images.getOrDefault(value, value) : value);
        return new SolveOptions(all);
    }

    /** The items of a value with commas; none if there is no value. */
    static List<String> list(@Nullable String value) {
        return value == null || value.isEmpty() ? List.of() : List.of(value.split(","));
    }

    private String text(String name) {
        return all.getOrDefault(name, "");
    }

    /** The options whose names have a prefix, without it. */
    private Map<String, String> group(String prefix) {
        Map<String, String> group = new TreeMap<>();
        all.forEach((name, value) -> {
            if (name.startsWith(prefix)) {
                group.put(name.substring(prefix.length()), value);
            }
        });
        return group;
    }

    String dockerfile() {
        return all.getOrDefault("filename", "Dockerfile");
    }

    /** The path under which the client offers its standard input; empty if it sends folders. */
    String upload() {
        return text("context").startsWith(UPLOAD) ? text("context").substring(UPLOAD.length()) : "";
    }

    /** The URL of a context that the engine is to fetch; empty if the client sends the context. */
    String url() {
        return upload().isEmpty() ? text("context") : "";
    }

    /** The session's names of the folders of {@code --build-context}, by the user's names. */
    Map<String, String> folders() {
        Map<String, String> folders = group("context:");
        folders.values().removeIf(value -> !value.startsWith(LOCAL));
        folders.replaceAll((_, value) -> value.substring(LOCAL.length()));
        return folders;
    }

    /** Translates the options, and refuses those that would make another result. */
    BuildOptions forBuilder(
            Builder builder,
            Map<String, BuildContext> folders,
            RecentResults results,
            CacheOptions cache)
            throws DockerException {
        if (all.containsKey("requestid")) {
            throw DockerException.invalid(
                    "--call and --check are not supported; remove the option.");
        }
        if (!url().isEmpty() && all.containsKey("dockerfilekey")) {
            throw remote("a local Dockerfile with a URL as the context");
        }
        Map<String, String> images = images();
        return new BuildOptions(
                group("build-arg:"),
                group("label:"),
                text("target"),
                BuildOptions.platforms(text("platform")),
                cache,
                new BuildOptions.Names(
                        text("image-resolve-mode").equals("pull"),
                        images,
                        results.named(images.values()),
                        folders),
                BuildOptions.Layers.AS_BUILT,
                host(builder),
                warnings(builder));
    }

    /** Whether the stage with a name may use the results of earlier builds. */
    boolean isCached(String stage) {
        List<String> uncached = list(text("no-cache").toLowerCase(Locale.ROOT));
        return !all.containsKey("no-cache") || !uncached.isEmpty() && !uncached.contains(stage);
    }

    private static DockerException remote(String what) {
        return DockerException.invalid(
                "%s is not supported; download the context and name its folder.".formatted(what));
    }

    private Map<String, String> images() throws DockerException {
        Map<String, String> images = new TreeMap<>();
        for (Map.Entry<String, String> each : group("context:").entrySet()) {
            String value = each.getValue();
            if (value.startsWith(ImageDefinition.SCHEME)) {
                images.put(each.getKey(), value.substring(ImageDefinition.SCHEME.length()));
            } else if (!value.startsWith(LOCAL)) {
                throw remote(
                        "the source of --build-context "
                                + DockerfileException.shown(each.getKey()));
            }
        }
        // The client has removed this tag from each name.
        Map.copyOf(images).forEach((name, image) -> images.putIfAbsent(name + ":latest", image));
        return images;
    }

    private Map<String, @Nullable Object> host(Builder builder) throws DockerException {
        Map<String, @Nullable Object> host = new LinkedHashMap<>(builder.host());
        if (text("force-network-mode").equals("none")) {
            host.put("NetworkMode", "none");
        }
        host.put(
                "ExtraHosts",
                list(text("add-hosts")).stream()
                        .map(each ->
                                each.replaceFirst(
                                        "=" + Pattern.quote(HOST_GATEWAY) + "$", "=host-gateway"))
                        .map(each -> each.replaceFirst("=", ":"))
                        .toList());
        if (text("shm-size").matches("[0-9]{1,18}")) {
            host.put("ShmSize", Long.valueOf(text("shm-size")));
        } else if (!text("shm-size").isEmpty()) {
            throw DockerException.invalid("--shm-size must be a whole number of bytes.");
        }
        List<Object> ulimits = new ArrayList<>();
        for (String each : list(text("ulimit"))) {
            Matcher limit = ULIMIT.matcher(each);
            if (!limit.matches()) {
                throw DockerException.invalid("--ulimit takes NAME=SOFT:HARD.");
            }
            ulimits.add(
                    Map.of(
                            "Name", limit.group(1),
                            "Soft", Long.valueOf(limit.group(2)),
                            "Hard", Long.valueOf(limit.group(3))));
        }
        host.put("Ulimits", ulimits);
        return host;
    }

    private List<String> warnings(Builder builder) {
        List<String> warnings = new ArrayList<>(builder.warnings());
        if (text("force-network-mode").equals("host")) {
            warnings.add(
                    "--network host is not applied: each RUN is a VM with a network of its own.");
        }
        for (String name : new TreeMap<>(all).keySet()) {
            if (!KNOWN.matcher(name).matches()) {
                warnings.add(
                        "the option '%s' is not applied; leave it out."
                                .formatted(DockerfileException.shown(name)));
            }
        }
        return warnings;
    }
}
