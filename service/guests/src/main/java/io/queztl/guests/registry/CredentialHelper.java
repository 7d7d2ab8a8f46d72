package io.queztl.guests.registry;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.queztl.base.files.Home;
import io.queztl.base.json.JsonObject;
import io.queztl.base.process.HostProgram;
import io.queztl.linux.Reasons;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The program {@code docker-credential-NAME}. Its command {@code get} reads a registry's name, and
 * prints a login as JSON, or an error message.
 *
 * @param limit how long it may run
 */
record CredentialHelper(String name, Home home, Duration limit) {
    /** Leaves the user time to unlock a keyring. */
    static final Duration LIMIT = Duration.ofSeconds(60);

    /** The protocol's only way to say that there is no login. */
    private static final String NOT_FOUND = "credentials not found in native keychain";

    /** The user name that marks the password as an identity token. */
    private static final String TOKEN_USER = "<token>";

    private static final String DOCKER_HUB_KEY = "https://index.docker.io/v1/";
    private static final int MAX_BYTES = 1 << 20;

    /** Returns the login for a registry, which has a {@code trouble} if the helper has failed. */
    RegistryLogin get(String registry) {
        Path program = program();
        if (program == null) {
            return failed("is not installed", "");
        }
        Process process;
        try {
            process = HostProgram.builder(List.of(program.toString(), "get"), home).start();
        } catch (IOException e) {
            return failed("cannot be started", Reasons.of(e));
        }
        Output out = new Output(process.getInputStream());
        Output errors = new Output(process.getErrorStream());
        try (OutputStream in = process.getOutputStream()) {
            String key = registry.equals(Registry.DOCKER_HUB) ? DOCKER_HUB_KEY : registry;
            in.write(key.getBytes(UTF_8));
        } catch (IOException e) {
            // It has already exited; its output still counts.
        }
        try {
            if (process.waitFor(limit)) {
                return answer(process.exitValue(), out.text(), errors);
            }
            kill(process);
            return failed("did not answer in %d s".formatted(limit.toSeconds()), errors.text());
        } catch (InterruptedException e) {
            kill(process);
            Thread.currentThread().interrupt();
            return failed("was interrupted", "");
        }
    }

    private static void kill(Process process) {
        List<ProcessHandle> children = process.descendants().toList();
        process.toHandle().destroyForcibly();
        children.forEach(ProcessHandle::destroyForcibly);
    }

    private RegistryLogin answer(int status, String printed, Output errors)
            throws InterruptedException {
        if (status != 0) {
            if (printed.contains(NOT_FOUND) || errors.text().contains(NOT_FOUND)) {
                return RegistryLogin.NONE;
            }
            // A helper may fail after it has printed a login.
            String shown = printed.contains("\"Secret\"") ? "" : printed;
            return failed("failed with status " + status, shown + " " + errors.text());
        }
        try {
            JsonObject login = JsonObject.parseDocument(printed.getBytes(UTF_8));
            String user = login.text("Username");
            if (login.get("Secret") instanceof String secret) {
                if (secret.isEmpty()) {
                    return RegistryLogin.NONE;
                }
                return user.equals(TOKEN_USER)
                        ? RegistryLogin.of("", "", secret)
                        : RegistryLogin.ofPassword(user, secret);
            }
            if (printed.strip().equals("{}")) {
                return RegistryLogin.NONE;
            }
        } catch (IOException e) {
            // Neither the output nor the parser's message is shown: they may have a bare token.
        }
        return failed("printed no login in JSON", errors.text());
    }

    private RegistryLogin failed(String what, String message) {
        return RegistryLogin.failed(
                "the login is stored in docker-credential-%s, which %s".formatted(name, what)
                        + (message.isBlank() ? "" : ": " + message));
    }

    private @Nullable Path program() {
        if (!name.matches("[A-Za-z0-9._-]+")) {
            return null;
        }
        for (String folder : home.environment().getOrDefault("PATH", "").split(":")) {
            Path file = Path.of(folder, "docker-credential-" + name);
            if (folder.startsWith("/") && Files.isExecutable(file) && Files.isRegularFile(file)) {
                return file;
            }
        }
        return null;
    }

    /** Collects one of the helper's streams, which an agent that it has started may hold open. */
    private static final class Output {
        private static final Duration END = Duration.ofSeconds(5);

        private final ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        private final Thread reader;

        Output(InputStream in) {
            reader = Thread.ofPlatform().daemon().name("queztl-credentials").start(() -> read(in));
        }

        private void read(InputStream in) {
            byte[] chunk = new byte[4096];
            try (in) {
                for (int n; bytes.size() < MAX_BYTES && (n = in.read(chunk)) >= 0; ) {
                    bytes.write(chunk, 0, n);
                }
            } catch (IOException e) {
                // What has arrived is all there is.
            }
        }

        /** Returns what the helper has printed; it must have ended. */
        String text() throws InterruptedException {
            boolean _ = reader.join(END);
            return bytes.toString(UTF_8);
        }
    }
}
