package io.queztl.docker.testcontainers;

import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.Frames;
import io.queztl.docker.http.HttpConnection;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.http.JsonLines;
import io.queztl.docker.network.Networks;
import java.io.Closeable;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;

/** Answers a request to {@code /containers/ID} for a built-in container, which has no files. */
record BuiltinRequest(HttpExchange exchange, BuiltinContainer container, Networks networks) {
    private static final int POLL_MILLIS = 100;

    /** A tar archive without entries. */
    private static final int EMPTY_ARCHIVE_BYTES = 1024;

    /**
     * Answers it.
     *
     * @param action what follows the id in the path
     */
    void answer(String action) throws DockerException, IOException, InterruptedException {
        BuiltinViews views = new BuiltinViews(container, networks);
        switch (exchange.method() + " " + action) {
            case "GET json" -> exchange.json(200, views.whole());
            case "POST start" -> exchange.empty(container.start() ? 204 : 304);
            case "POST stop" -> exchange.empty(container.stop(0) ? 204 : 304);
            case "POST kill" -> done(container.stop(BuiltinContainer.KILLED), "is not running");
            case "POST pause" -> done(container.pause(true), "is paused or not running");
            case "POST unpause" -> done(container.pause(false), "is not paused");
            case "POST restart" -> {
                container.restart();
                exchange.empty(204);
            }
            case "DELETE " -> {
                require(
                        !container.state().isActive() || exchange.flag("force"),
                        "is running: stop it, or force its removal");
                container.remove();
                exchange.empty(204);
            }
            case "POST wait" -> await();
            case "GET logs" -> logs();
            case "POST attach" -> attach();
            case "GET stats" -> statistics(views);
            case "GET top" -> {
                require(container.state().isActive(), "is not running");
                exchange.json(200, views.processes());
            }
            case "POST update" ->
                    exchange.json(
                            200,
                            Map.of(
                                    "Warnings",
                                    List.of(
                                            "no limit is applied: this container is built into the engine.")));
            case "POST resize" -> exchange.empty(200);
            case "GET changes" -> exchange.json(200, null);
            case "GET checkpoints" -> exchange.json(200, List.of());
            case "GET export" -> {
                try (OutputStream out = exchange.stream("application/octet-stream")) {
                    out.write(new byte[EMPTY_ARCHIVE_BYTES]);
                }
            }
            case "GET archive", "HEAD archive" ->
                    throw new DockerException(
                            DockerException.NOT_FOUND,
                            "Could not find the file %s in container %s"
                                    .formatted(exchange.query("path"), container.id()));
            case "PUT archive" -> {
                // buildx always sends its configuration, of which each build warns if there is any.
                if (container.image() != BuiltinImage.BUILDKIT
                        || !exchange.query("path").equals("/etc")) {
                    throw new DockerException(
                            DockerException.FORBIDDEN, "container rootfs is marked read-only");
                }
                exchange.empty(200);
            }
            default -> throw unsupported(action);
        }
    }

    static DockerException unsupported(String action) {
        return new DockerException(
                DockerException.NOT_IMPLEMENTED,
                "'%s' is not supported: this container is built into the engine."
                        .formatted(action));
    }

    private void require(boolean condition, String otherwise) throws DockerException {
        if (!condition) {
            throw DockerException.conflict(
                    "container %s %s".formatted(container.name(), otherwise));
        }
    }

    private void done(boolean done, String otherwise) throws DockerException, IOException {
        require(done, otherwise);
        exchange.empty(204);
    }

    /** Waits until the container is removed, a condition holds, or the client leaves. */
    private void awaitState(Predicate<BuiltinContainer.State> condition)
            throws InterruptedException {
        while (!container.state().is("removed") && !condition.test(container.state())) {
            Thread.sleep(POLL_MILLIS);
        }
    }

    /** Whether the present run has ended, or else the next one. */
    private Predicate<BuiltinContainer.State> nextExit() {
        BuiltinContainer.State now = container.state();
        int run = now.starts().size() + (now.isActive() ? 0 : 1);
        return state ->
                state.starts().size() > run || (state.starts().size() == run && !state.isActive());
    }

    private void await() throws DockerException, IOException, InterruptedException {
        Predicate<BuiltinContainer.State> condition =
                switch (exchange.query("condition")) {
                    case "", "not-running" -> state -> !state.isActive();
                    case "next-exit" -> nextExit();
                    case "removed" -> _ -> false;
                    default ->
                            throw DockerException.invalid(
                                    "invalid condition: \"%s\""
                                            .formatted(exchange.query("condition")));
                };
        try (OutputStream out = exchange.stream("application/json");
                Closeable _ = exchange.interruptOnDisconnect()) {
            awaitState(condition);
            JsonLines.write(out, Map.of("StatusCode", container.state().exitStatus()));
        }
    }

    /** Each start has logged one line, with the time before it as Go's logger writes it. */
    private void writeLog(OutputStream out, Instant start, boolean timestamps) throws IOException {
        String line =
                "%1$s%2$tY/%2$tm/%2$td %2$tT %3$s\n"
                        .formatted(
                                timestamps ? start + " " : "",
                                start.atOffset(ZoneOffset.UTC),
                                container.image().greeting());
        Frames.stream(out, Frames.OUTPUT).write(line.getBytes(StandardCharsets.UTF_8));
    }

    private void logs() throws DockerException, IOException, InterruptedException {
        // Clients give 'since' in seconds, and a real Ryuk would log later than it starts.
        Instant since = exchange.time("since", Instant.EPOCH).minusSeconds(1);
        List<Instant> starts = container.state().starts();
        try (OutputStream out = exchange.stream(Frames.contentType(false))) {
            for (Instant start :
                    exchange.flag("stdout") && !exchange.query("tail").equals("0")
                            ? starts
                            : List.<Instant>of()) {
                if (!start.isBefore(since)) {
                    writeLog(out, start, exchange.flag("timestamps"));
                }
            }
            if (exchange.flag("follow")) {
                try (Closeable _ = exchange.interruptOnDisconnect()) {
                    awaitState(state -> !state.isActive());
                }
            }
        }
    }

    private void attach() throws IOException, InterruptedException {
        boolean running = container.state().isActive();
        Predicate<BuiltinContainer.State> ended = nextExit();
        HttpConnection connection = exchange.hijack(false);
        Instant expiry = Instant.now().plus(BuiltinContainer.REMEMBERED);
        awaitState(state -> state.isActive() || ended.test(state) || Instant.now().isAfter(expiry));
        if ((!running || exchange.flag("logs"))
                && container.state().started() instanceof Instant start) {
            writeLog(connection.out(), start, false);
        }
        awaitState(state -> !state.isActive() || !exchange.flag("stream"));
        connection.endOutput();
    }

    private void statistics(BuiltinViews views) throws IOException, InterruptedException {
        boolean again = !exchange.has("stream") || exchange.flag("stream");
        try (OutputStream out = exchange.stream("application/json")) {
            JsonLines.write(out, views.statistics());
            while (again && container.state().isActive()) {
                TimeUnit.SECONDS.sleep(1);
                JsonLines.write(out, views.statistics());
            }
        }
    }
}
