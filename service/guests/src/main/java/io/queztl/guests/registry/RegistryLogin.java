package io.queztl.guests.registry;

import io.queztl.api.spec.ImageReference;
import io.queztl.base.files.Home;
import io.queztl.base.json.JsonObject;
import io.queztl.base.process.HostProgram;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Registry credentials, as stored by {@code docker login}, {@code podman login} and similar tools
 * in {@code config.json} or {@code auth.json}, or in a credential helper that those files name
 * (containers-auth.json(5)).
 *
 * @param basic user name and password, encoded for a header; null if there are none
 * @param identityToken a refresh token that replaces the password; empty if there is none
 * @param bearer a token that is sent unchanged; empty if there is none
 * @param trouble why an existing login is unusable; empty if nothing is wrong
 */
public record RegistryLogin(
        @Nullable String basic, String identityToken, String bearer, String trouble) {
    private static final RegistryLogin NONE = new RegistryLogin(null, "", "", "");
    private static final String DOCKER_HUB = "docker.io";
    private static final String DOCKER_HUB_KEY = "https://index.docker.io/v1/";
    private static final int HELPER_SECONDS = 60;
    private static final int MAX_HELPER_BYTES = 1 << 20;

    /** The user name by which helpers mark the password as an identity token. */
    private static final String TOKEN_USER = "<token>";

    /** The login for a repository, from the first file that has one. */
    static RegistryLogin of(ImageReference image, Home home) {
        String trouble = "";
        for (Path file : files(home)) {
            if (!Files.isReadable(file)) {
                continue;
            }
            try {
                JsonObject all = JsonObject.parseDocument(Files.readAllBytes(file));
                RegistryLogin login = find(all, image, home);
                if (login.trouble.isEmpty() && !login.equals(NONE)) {
                    return login;
                }
                trouble = trouble.isEmpty() ? login.trouble : trouble;
            } catch (IOException e) {
                trouble = "cannot read the logins in " + file;
            }
        }
        return new RegistryLogin(null, "", "", trouble);
    }

    /** Creates a login from explicit credentials. */
    public static RegistryLogin of(String user, String password, String identityToken) {
        return new RegistryLogin(
                user.isEmpty() ? null : encoded(user, password), identityToken, "", "");
    }

    private static List<Path> files(Home home) {
        String own = home.environment().getOrDefault("REGISTRY_AUTH_FILE", "");
        if (!own.isEmpty()) {
            return List.of(Path.of(own));
        }
        Path user = Path.of(home.environment().getOrDefault("HOME", "/"));
        String docker = home.environment().getOrDefault("DOCKER_CONFIG", "");
        String run = home.environment().getOrDefault("XDG_RUNTIME_DIR", "");
        String config = home.environment().getOrDefault("XDG_CONFIG_HOME", "");
        List<Path> files = new ArrayList<>();
        files.add(
                (docker.isEmpty() ? user.resolve(".docker") : Path.of(docker))
                        .resolve("config.json"));
        files.add(
                run.isEmpty()
                        ? Path.of("/run/containers", userNumber(), "auth.json")
                        : Path.of(run, "containers/auth.json"));
        files.add(
                (config.isEmpty() ? user.resolve(".config") : Path.of(config))
                        .resolve("containers/auth.json"));
        return files;
    }

    /** For Podman's fallback path when XDG_RUNTIME_DIR is not set, as under sudo. */
    private static String userNumber() {
        try {
            return String.valueOf(Files.getAttribute(Path.of("/proc/self"), "unix:uid"));
        } catch (IOException | UnsupportedOperationException e) {
            return "unknown";
        }
    }

    private static RegistryLogin find(JsonObject all, ImageReference image, Home home) {
        String helper = "";
        for (String key : all.object("credHelpers").names()) {
            if (registry(key).equals(image.registry())) {
                helper = all.object("credHelpers").text(key);
            }
        }
        if (helper.isEmpty()) {
            helper = all.text("credsStore");
        }
        String trouble = "";
        if (!helper.isEmpty()) {
            RegistryLogin login = ask(helper, image.registry(), home);
            if (!login.equals(NONE) && login.trouble.isEmpty()) {
                return login;
            }
            trouble = login.trouble;
        }
        // Podman also has logins for paths within a registry; the most specific one wins.
        String place = image.registry() + "/" + image.repository();
        while (true) {
            for (String key : all.object("auths").names()) {
                RegistryLogin login = stored(all.object("auths").object(key));
                if (registry(key).equals(place) && !login.equals(NONE)) {
                    return login;
                }
            }
            int slash = place.lastIndexOf('/');
            if (slash < 0) {
                return new RegistryLogin(null, "", "", trouble);
            }
            place = place.substring(0, slash);
        }
    }

    /** Extracts the registry name from a login's key; older tools wrote URLs. */
    public static String registry(String key) {
        String name = key.replaceFirst("^https?://", "").replaceFirst("/+$", "");
        name = name.replaceFirst("/v[12]$", "");
        return name.equals("index.docker.io") || name.equals("registry-1.docker.io")
                ? DOCKER_HUB
                : name;
    }

    private static RegistryLogin stored(JsonObject entry) {
        String basic = entry.text("auth");
        if (basic.isEmpty() && !entry.text("username").isEmpty()) {
            basic = encoded(entry.text("username"), entry.text("password"));
        }
        try {
            boolean whole = Base64.getDecoder().decode(basic).length > 0;
            return new RegistryLogin(
                    whole ? basic : null,
                    entry.text("identitytoken"),
                    entry.text("registrytoken"),
                    "");
        } catch (IllegalArgumentException e) {
            return NONE;
        }
    }

    private static String encoded(String user, String password) {
        String whole = user + ":" + password;
        return Base64.getEncoder().encodeToString(whole.getBytes(StandardCharsets.UTF_8));
    }

    /** Runs {@code docker-credential-NAME get}, which reads a registry's name and prints JSON. */
    private static RegistryLogin ask(String helper, String registry, Home home) {
        Path program = program("docker-credential-" + helper, home);
        if (program == null) {
            return trouble(helper, "is not installed");
        }
        try {
            ProcessBuilder builder = HostProgram.builder(List.of(program.toString(), "get"), home);
            Process process = builder.redirectError(ProcessBuilder.Redirect.DISCARD).start();
            try (OutputStream in = process.getOutputStream()) {
                String key = registry.equals(DOCKER_HUB) ? DOCKER_HUB_KEY : registry;
                in.write(key.getBytes(StandardCharsets.UTF_8));
            } catch (IOException e) {
                // It has already exited; its output still counts.
            }
            Thread limit =
                    Thread.ofVirtual()
                            .start(() -> {
                                try {
                                    if (!process.waitFor(HELPER_SECONDS, TimeUnit.SECONDS)) {
                                        process.destroyForcibly();
                                    }
                                } catch (InterruptedException e) {
                                    Thread.currentThread().interrupt();
                                }
                            });
            byte[] printed = process.getInputStream().readNBytes(MAX_HELPER_BYTES);
            process.getInputStream().close();
            int status = process.waitFor();
            limit.interrupt();
            if (status != 0) {
                // Usually the helper has no login for this registry; each words that differently.
                return NONE;
            }
            JsonObject answer = JsonObject.parseDocument(printed);
            String user = answer.text("Username");
            String secret = answer.text("Secret");
            if (secret.isEmpty()) {
                return NONE;
            }
            return user.equals(TOKEN_USER)
                    ? new RegistryLogin(null, secret, "", "")
                    : new RegistryLogin(encoded(user, secret), "", "", "");
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return trouble(helper, "was interrupted");
        } catch (IOException e) {
            return trouble(helper, "returned no login");
        }
    }

    private static RegistryLogin trouble(String helper, String what) {
        return new RegistryLogin(
                null,
                "",
                "",
                "the login is stored in docker-credential-%s, which %s"
                        .formatted(helper.replaceAll("[^ -~]", "?"), what));
    }

    private static @Nullable Path program(String name, Home home) {
        if (!name.matches("[A-Za-z0-9._-]+")) {
            return null;
        }
        for (String folder : home.environment().getOrDefault("PATH", "").split(":")) {
            Path file = Path.of(folder, name);
            if (folder.startsWith("/") && Files.isExecutable(file) && Files.isRegularFile(file)) {
                return file;
            }
        }
        return null;
    }
}
