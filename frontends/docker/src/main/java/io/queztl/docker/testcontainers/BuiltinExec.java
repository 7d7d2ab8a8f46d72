package io.queztl.docker.testcontainers;

import io.queztl.base.QueztlVersion;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.Frames;
import io.queztl.docker.http.HttpConnection;
import io.queztl.docker.http.HttpExchange;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * An exec instance of a built-in container, which has no programs. It answers only the commands
 * that its clients need.
 */
record BuiltinExec(HttpExchange exchange, BuiltinContainer container) {
    private static final int CANNOT_RUN = 126;

    /** The id of an instance is that of its container, and the number of one of these. */
    private enum Command {
        /** The scripts by which clients ask whether a port is open. */
        PORT_CHECK("/proc/net/tcp|/dev/tcp/localhost/|nc -vz "),
        WORKERS("^buildctl debug workers$"),
        VERSION("^buildkitd --version$"),
        DIAL("^buildctl dial-stdio$"),
        OTHER("");

        private final Pattern pattern;

        Command(String pattern) {
            this.pattern = Pattern.compile(pattern);
        }
    }

    /** Returns the id of an instance's container. */
    static String containerOf(String exec) {
        return exec.substring(0, exec.length() - 1);
    }

    private Command first(Predicate<Command> test) {
        boolean builder = container.image() == BuiltinImage.BUILDKIT;
        return Stream.of(Command.values())
                .filter(each -> builder == (each != Command.PORT_CHECK) && test.test(each))
                .findFirst()
                .orElse(Command.OTHER);
    }

    private String id(Command command) {
        return container.id() + List.of(Command.values()).indexOf(command);
    }

    void create() throws DockerException, IOException {
        if (!container.state().is("running")) {
            throw DockerException.conflict("container %s is not running".formatted(container.id()));
        }
        String line = String.join(" ", new JsonObject(exchange.json()).textOrTexts("Cmd"));
        exchange.json(201, Map.of("Id", id(first(each -> each.pattern.matcher(line).find()))));
    }

    void answer(String id, String action)
            throws DockerException, IOException, InterruptedException {
        Command command = first(each -> id(each).equals(id));
        switch (action) {
            case "start" -> start(command);
            case "resize" -> exchange.empty(200);
            case "json" -> {
                int status =
                        command == Command.OTHER
                                ? CANNOT_RUN
                                : container.state().isActive() ? 0 : 1;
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
                                status));
            }
            default -> throw BuiltinRequest.unsupported(action);
        }
    }

    private void start(Command command) throws IOException, InterruptedException {
        if (new JsonObject(exchange.json()).flag("Detach")) {
            exchange.empty(200);
            return;
        }
        HttpConnection connection = exchange.hijack(false);
        switch (command) {
            case PORT_CHECK, WORKERS -> {}
            case VERSION ->
                    write(
                            connection,
                            Frames.OUTPUT,
                            "buildkitd queztl Queztl-%s built-in".formatted(QueztlVersion.TEXT));
            case DIAL -> {
                if (container.service() instanceof BuildKit builder) {
                    builder.serve(connection);
                }
            }
            case OTHER ->
                    write(
                            connection,
                            Frames.ERRORS,
                            "queztl: this container is built into the engine, and has no programs.");
        }
        connection.endOutput();
    }

    private static void write(HttpConnection connection, int stream, String line)
            throws IOException {
        Frames.stream(connection.out(), stream)
                .write((line + "\n").getBytes(StandardCharsets.UTF_8));
    }
}
