package io.queztl.guests.registry;

import io.queztl.base.Secret;
import io.queztl.base.files.Home;
import io.queztl.base.json.JsonObject;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;

/**
 * Registry credentials, as stored by {@code docker login}, {@code podman login} and similar tools
 * in {@code config.json} or {@code auth.json}, or in a credential helper that those files name
 * (containers-auth.json(5)).
 *
 * @param basic user name and password, encoded for a header; empty if there are none
 * @param identityToken a refresh token that replaces the password; empty if there is none
 * @param bearer a token that is sent unchanged; empty if there is none
 * @param trouble why a login that takes precedence is unusable; empty if nothing is wrong
 */
public record RegistryLogin(Secret basic, Secret identityToken, Secret bearer, String trouble) {
    private static final Secret EMPTY = Secret.of("");
    static final RegistryLogin NONE = new RegistryLogin(EMPTY, EMPTY, EMPTY, "");

    private static final int MAX_TROUBLE = 600;

    /** The user's login for a repository, from the first file that has one. */
    static RegistryLogin stored(String registry, String repository, Home home) {
        RegistryLogin login = NONE;
        for (Path file : files(home)) {
            if (login.isEmpty() && Files.isReadable(file)) {
                try {
                    JsonObject all = JsonObject.parseDocument(Files.readAllBytes(file));
                    login = login.orElse(find(all, registry, repository, home));
                } catch (IOException e) {
                    login = login.orElse(failed("cannot read the logins in " + file));
                }
            }
        }
        return login;
    }

    /** Creates a login from explicit credentials. */
    public static RegistryLogin of(String user, String password, String identityToken) {
        Secret basic = user.isEmpty() ? EMPTY : Secret.of(encoded(user, password));
        return new RegistryLogin(basic, Secret.of(identityToken), EMPTY, "");
    }

    static RegistryLogin ofPassword(String user, String password) {
        return new RegistryLogin(Secret.of(encoded(user, password)), EMPTY, EMPTY, "");
    }

    /**
     * Stands for a login that could not be obtained. The user's stored login is used instead.
     *
     * @param trouble a clause, which may quote another program; it becomes one short line
     */
    public static RegistryLogin failed(String trouble) {
        String line = trouble.strip().replaceAll("\\s+", " ").replaceAll("[^ -~]", "?");
        return new RegistryLogin(
                EMPTY,
                EMPTY,
                EMPTY,
                line.length() > MAX_TROUBLE ? line.substring(0, MAX_TROUBLE) + " ..." : line);
    }

    /** Whether it has no credentials. */
    boolean isEmpty() {
        return basic.isEmpty() && identityToken.isEmpty() && bearer.isEmpty();
    }

    /** Returns the next choice in place of this empty login, with the first trouble of the two. */
    RegistryLogin orElse(RegistryLogin next) {
        return trouble.isEmpty()
                ? next
                : new RegistryLogin(next.basic, next.identityToken, next.bearer, trouble);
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

    private static RegistryLogin find(
            JsonObject all, String registry, String repository, Home home) {
        String helper = "";
        for (String key : all.object("credHelpers").names()) {
            if (registry(key).equals(registry)) {
                helper = all.object("credHelpers").text(key);
            }
        }
        if (helper.isEmpty()) {
            helper = all.text("credsStore");
        }
        RegistryLogin asked =
                helper.isEmpty()
                        ? NONE
                        : new CredentialHelper(helper, home, CredentialHelper.LIMIT).get(registry);
        if (!asked.isEmpty()) {
            return asked;
        }
        // Podman also has logins for paths within a registry; the most specific one wins.
        String place = registry + "/" + repository;
        while (true) {
            for (String key : all.object("auths").names()) {
                RegistryLogin login = entry(all.object("auths").object(key));
                if (registry(key).equals(place) && !login.isEmpty()) {
                    return asked.orElse(login);
                }
            }
            int slash = place.lastIndexOf('/');
            if (slash < 0) {
                return asked;
            }
            place = place.substring(0, slash);
        }
    }

    /** Extracts the registry name from a login's key; older tools wrote URLs. */
    public static String registry(String key) {
        String name = key.replaceFirst("^https?://", "").replaceFirst("/+$", "");
        name = name.replaceFirst("/v[12]$", "");
        return name.equals("index.docker.io") || name.equals("registry-1.docker.io")
                ? Registry.DOCKER_HUB
                : name;
    }

    private static RegistryLogin entry(JsonObject entry) {
        String basic = entry.text("auth");
        if (basic.isEmpty() && !entry.text("username").isEmpty()) {
            basic = encoded(entry.text("username"), entry.text("password"));
        }
        try {
            boolean whole = Base64.getDecoder().decode(basic).length > 0;
            return new RegistryLogin(
                    whole ? Secret.of(basic) : EMPTY,
                    Secret.of(entry.text("identitytoken")),
                    Secret.of(entry.text("registrytoken")),
                    "");
        } catch (IllegalArgumentException e) {
            return NONE;
        }
    }

    private static String encoded(String user, String password) {
        String whole = user + ":" + password;
        return Base64.getEncoder().encodeToString(whole.getBytes(StandardCharsets.UTF_8));
    }
}
