package io.queztl.docker.testcontainers;

import io.queztl.base.json.JsonObject;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.Frames;
import io.queztl.docker.http.HttpConnection;
import io.queztl.docker.http.HttpExchange;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * An exec instance of a built-in container, which has no programs. It answers only the scripts by
 * which clients ask whether its port is open.
 */
record BuiltinExec(HttpExchange exchange, BuiltinContainer container) {
    private static final Pattern PORT_CHECK =
            Pattern.compile("/proc/net/tcp|/dev/tcp/localhost/|nc -vz ");

    /** The id of an instance is that of its container, and one of these digits. */
    private static final String CHECK = "1", OTHER = "0";

    private static final int CANNOT_RUN = 126;

    /** Returns the id of an instance's container. */
    static String containerOf(String exec) {
        return exec.substring(0, exec.length() - 1);
    }

    void create() throws DockerException, IOException {
        if (!container.state().is("running")) {
            throw DockerException.conflict("container %s is not running".formatted(container.id()));
        }
        String command = String.join(" ", new JsonObject(exchange.json()).textOrTexts("Cmd"));
        exchange.json(
                201,
                Map.of(
                        "Id",
                        container.id() + (PORT_CHECK.matcher(command).find() ? CHECK : OTHER)));
    }

    void answer(String id, String action) throws DockerException, IOException {
        boolean check = id.endsWith(CHECK);
        switch (action) {
            case "start" -> {
                if (new JsonObject(exchange.json()).flag("Detach")) {
                    exchange.empty(200);
                    return;
                }
                HttpConnection connection = exchange.hijack(false);
                if (!check) {
                    Frames.stream(connection.out(), Frames.ERRORS)
                            .write(
                                    "queztl: this container is built into the engine, and has no programs.\n"
                                            .getBytes(StandardCharsets.UTF_8));
                }
                connection.endOutput();
            }
            case "resize" -> exchange.empty(200);
            case "json" ->
                    exchange.json(
                            200,
                            Map.of(
                                    "ID",
                                    id,
                                    "ContainerID",
                                    container.id(),
                                    "Running",
                                    false,
                                    "ExitCode",
                                    !check ? CANNOT_RUN : container.state().isActive() ? 0 : 1));
            default -> throw BuiltinRequest.unsupported(action);
        }
    }
}
