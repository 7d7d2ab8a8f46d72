package io.queztl.guests.registry;

import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import java.io.IOException;
import java.net.InetAddress;
import java.net.URI;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * What Docker's users have configured for its daemon, and Queztl follows: mirrors, insecure
 * registries and proxies in {@code daemon.json}, and the folders {@code certs.d}. For each setting,
 * the first file that has it counts.
 */
public final class DockerSettings {
    private static final String MIRRORS = "registry-mirrors";
    private static final String INSECURE = "insecure-registries";

    private final Home home;
    private final List<URI> mirrors = new ArrayList<>();
    private final List<String> insecure = new ArrayList<>();
    private final Map<String, String> proxies = new HashMap<>();

    private DockerSettings(Home home) {
        this.home = home;
    }

    /**
     * Reads the settings as they are now.
     *
     * @throws IOException if a file is invalid
     */
    public static DockerSettings read(Home home) throws IOException {
        DockerSettings settings = new DockerSettings(home);
        for (Path folder : settings.folders().reversed()) {
            Path file = folder.resolve("daemon.json");
            if (Files.isRegularFile(file) && Files.isReadable(file)) {
                settings.take(file);
            }
        }
        return settings;
    }

    private void take(Path file) throws IOException {
        String text = new String(Files.readAllBytes(file), StandardCharsets.UTF_8);
        try {
            JsonObject all = JsonObject.of(text.isBlank() ? null : Json.parse(text));
            if (all.get(MIRRORS) != null) {
                mirrors.clear();
                all.texts(MIRRORS).forEach(each -> mirrors.add(mirror(each)));
            }
            if (all.get(INSECURE) != null) {
                insecure.clear();
                all.texts(INSECURE)
                        .forEach(each -> insecure.add(each.replaceAll("^https?://|/+$", "")));
            }
            if (all.get("proxies") != null) {
                proxies.clear();
                for (String name : List.of("http", "https", "no")) {
                    proxies.put(name + "_proxy", all.object("proxies").text(name + "-proxy"));
                }
            }
        } catch (Json.SyntaxException | CommandException e) {
            throw new IOException(
                    "%s is invalid: %s"
                            .formatted(
                                    file, String.valueOf(e.getMessage()).replaceFirst("\\.$", "")),
                    e);
        }
    }

    private static URI mirror(String text) {
        if (!text.matches("https?://([A-Za-z0-9.-]+|\\[[0-9A-Fa-f:]+])(:[0-9]{1,5})?(/[\\w./~-]*)?")
                || URI.create(text).getHost() == null) {
            // The value is not shown: it may contain a password.
            throw CommandException.usage(
                    "'%s' must have URLs such as https://HOST:PORT, without a login."
                            .formatted(MIRRORS));
        }
        return URI.create(text.replaceFirst("/+$", ""));
    }

    private Path variable(String name, Path unset) {
        String value = home.environment().getOrDefault(name, "");
        return value.isEmpty() ? unset : Path.of(value);
    }

    private Path userFolder() {
        return variable("HOME", Path.of("/"));
    }

    private Path configFolder() {
        return variable("XDG_CONFIG_HOME", userFolder().resolve(".config"));
    }

    /** Those of Docker Desktop, of rootless Docker, and of the system's daemon. */
    private List<Path> folders() {
        return List.of(
                variable("DOCKER_CONFIG", userFolder().resolve(".docker")),
                configFolder().resolve("docker"),
                Path.of("/etc/docker"));
    }

    /** The file that messages advise the user to edit. */
    Path file() {
        return folders().getFirst().resolve("daemon.json");
    }

    /** The folders with a server's certificates, also podman's; they need not exist. */
    List<Path> certificateFolders(URI server) {
        List<Path> all = new ArrayList<>(folders());
        all.addAll(List.of(configFolder().resolve("containers"), Path.of("/etc/containers")));
        return names(server).stream()
                .flatMap(name -> all.stream().map(each -> each.resolve("certs.d").resolve(name)))
                .toList();
    }

    /** A server on the default port may be written with or without it. */
    private static List<String> names(URI server) {
        String host = server.getHost().toLowerCase(Locale.ROOT);
        return server.getPort() < 0 || server.getPort() == 443
                ? List.of(host, host + ":443")
                : List.of(host + ":" + server.getPort());
    }

    /** The mirrors of Docker Hub, in the order in which they are tried. */
    public List<URI> mirrors() {
        return List.copyOf(mirrors);
    }

    /** The names and address blocks of registries that need no valid certificate, nor TLS. */
    public List<String> insecure() {
        return List.copyOf(insecure);
    }

    /** Whether {@link #insecure} includes a server. */
    boolean isInsecure(URI server) {
        return insecure.stream()
                .anyMatch(entry ->
                        entry.contains("/")
                                ? isInBlock(server.getHost(), entry.split("/", 2))
                                : names(server).contains(entry.toLowerCase(Locale.ROOT)));
    }

    private static boolean isInBlock(String host, String[] block) {
        try {
            return Arrays.stream(InetAddress.getAllByName(host))
                    .allMatch(each ->
                            EnvironmentProxies.isInBlock(
                                    each.getHostAddress(), block[0], block[1]));
        } catch (UnknownHostException e) {
            return false;
        }
    }

    /** Adds the proxies to an environment, unless that names some itself. */
    void addProxies(Map<String, String> environment) {
        for (String name : List.of("http_proxy", "https_proxy", "HTTP_PROXY", "HTTPS_PROXY")) {
            if (!environment.getOrDefault(name, "").isBlank()) {
                return;
            }
        }
        proxies.forEach((name, value) -> {
            if (!value.isEmpty()) {
                environment.put(name, value);
            }
        });
    }
}
