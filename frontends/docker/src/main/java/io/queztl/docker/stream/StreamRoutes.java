package io.queztl.docker.stream;

import io.queztl.api.StreamRequest;
import io.queztl.api.control.ExecFrames;
import io.queztl.api.control.Operation;
import io.queztl.api.control.VmStream;
import io.queztl.docker.cluster.ContainerState;
import io.queztl.docker.cluster.Engine;
import io.queztl.docker.cluster.Engines;
import io.queztl.docker.container.Container;
import io.queztl.docker.container.Containers;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.Frames;
import io.queztl.docker.http.HttpConnection;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.http.Routes;
import io.queztl.docker.http.WebSocket;
import io.queztl.store.vm.OutputLog;
import io.queztl.store.vm.OutputReader;
import java.io.BufferedOutputStream;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/** The standard streams of containers: {@code logs}, {@code attach} and {@code resize}. */
public final class StreamRoutes {
    private static final int LONGEST_PAUSE = 40;
    private static final int QUIET_MILLIS = 100;

    /** How long a client has to close its end after the last output. */
    private static final int LEAVE_SECONDS = 10;

    private final Containers containers;
    private final Engines engines;

    private StreamRoutes(Containers containers, Engines engines) {
        this.containers = containers;
        this.engines = engines;
    }

    public static void addTo(Routes routes, Containers containers, Engines engines) {
        StreamRoutes all = new StreamRoutes(containers, engines);
        routes.add("GET", "/containers/{id}/logs", all::logs);
        routes.add("POST", "/containers/{id}/attach", exchange -> all.attach(exchange, false));
        routes.add("GET", "/containers/{id}/attach/ws", exchange -> all.attach(exchange, true));
        routes.add("POST", "/containers/{id}/resize", all::resize);
    }

    /** Receives a container's output. */
    public interface Sink {
        void take(OutputLog.Frame frame) throws IOException;
    }

    /** Forwards existing and new output until {@code over} is set. */
    public static void follow(OutputReader reader, AtomicBoolean over, Sink sink)
            throws IOException, InterruptedException {
        int pause = 1;
        for (; ; ) {
            // Checked before the read, so that the last output is not lost.
            boolean last = over.get();
            OutputLog.Frame frame = reader.next();
            if (frame != null) {
                sink.take(frame);
                pause = 1;
            } else if (last) {
                return;
            } else {
                TimeUnit.MILLISECONDS.sleep(pause);
                pause = Math.min(2 * pause, LONGEST_PAUSE);
            }
        }
    }

    // ---- logs

    private void logs(HttpExchange exchange)
            throws DockerException, IOException, InterruptedException {
        boolean output = exchange.flag("stdout");
        boolean errors = exchange.flag("stderr");
        if (!output && !errors) {
            throw new DockerException(
                    DockerException.BAD_REQUEST,
                    "Bad parameters: you must choose at least one stream");
        }
        Engines.Located located = engines.get(exchange.name("id"));
        ContainerState container = located.state();
        if (!container.recorded()) {
            plainLog(exchange, container);
            return;
        }
        if (!exchange.flag("follow")) {
            awaitFirstOutput(located);
        }
        boolean terminal = container.terminal();
        Instant since = exchange.time("since", Instant.MIN);
        Instant until = exchange.time("until", Instant.MAX);
        String tail = exchange.query("tail");
        Engine.OutputSize size =
                tail.matches("[0-9]{1,15}")
                        ? located.engine().measure(container.id(), since, output, errors)
                        : null;
        long skipped = size == null ? 0 : size.lines() - Long.parseLong(tail);
        Long before = exchange.flag("follow") && container.running() ? container.runs() - 1 : null;
        try (ContainerOutput recorded = new ContainerOutput(engines, located, 0, before);
                OutputStream out = exchange.stream(Frames.contentType(terminal));
                Closeable _ = before == null ? null : exchange.interruptOnDisconnect()) {
            if (size != null && before == null) {
                recorded.endAt(size.end());
            }
            OutputStream batch = new BufferedOutputStream(out, 1 << 16);
            LogLines lines =
                    new LogLines(
                            exchange.flag("timestamps"),
                            skipped,
                            !terminal,
                            terminal ? batch : Frames.stream(batch, Frames.OUTPUT),
                            terminal ? batch : Frames.stream(batch, Frames.ERRORS));
            recorded.copyTo(frame -> {
                boolean requested = frame.kind() == OutputLog.Kind.OUTPUT ? output : errors;
                if (requested && !frame.time().isBefore(since) && frame.time().isBefore(until)) {
                    lines.take(frame);
                    batch.flush();
                }
            });
            lines.finish();
            batch.flush();
        }
    }

    /**
     * In Docker, a short command has printed before a client can ask for its log. So a log that is
     * read straight after the start waits until the command has ended or paused its output.
     */
    private void awaitFirstOutput(Engines.Located located)
            throws IOException, InterruptedException {
        String id = located.state().id();
        for (long size = 0; containers.hasJustStarted(id); ) {
            long now = located.engine().measure(id, Instant.EPOCH, false, false).end();
            if (now == size
                    && located.engine().measure(id, Instant.EPOCH, true, true).lines() > 0) {
                return;
            }
            size = now;
            TimeUnit.MILLISECONDS.sleep(QUIET_MILLIS);
        }
    }

    /** The log of a VM from another front end has no timestamps, and only one stream. */
    private void plainLog(HttpExchange exchange, ContainerState container)
            throws DockerException, IOException {
        if (exchange.flag("timestamps") || exchange.flag("since") || exchange.flag("until")) {
            throw new DockerException(
                    DockerException.NOT_IMPLEMENTED,
                    ("the log of '%s' has no timestamps, since a Docker client did not create it;"
                                    + " leave out --timestamps, --since and --until.")
                            .formatted(container.name()));
        }
        String tail = exchange.query("tail");
        StreamRequest request =
                new StreamRequest.Logs(
                        tail.matches("[0-9]{1,15}") ? Long.valueOf(tail) : null,
                        exchange.flag("follow"));
        boolean terminal = container.terminal();
        AtomicBoolean connected = new AtomicBoolean(true);
        try (VmStream log = engines.node().open(container.id(), request);
                OutputStream out = exchange.stream(Frames.contentType(terminal))) {
            exchange.onDisconnect(() -> connected.set(false));
            OutputStream output = terminal ? out : Frames.stream(out, Frames.OUTPUT);
            OutputStream discarded = OutputStream.nullOutputStream();
            log.copyTo(exchange.flag("stdout") ? output : discarded, discarded, connected::get);
        }
    }

    // ---- attaching

    /** Clients also attach before the start; the stream then lasts until the end of that run. */
    private void attach(HttpExchange exchange, boolean webSocket)
            throws DockerException, IOException, InterruptedException {
        Engines.Located located = engines.get(exchange.name("id"));
        ContainerState container = located.state();
        if (!container.recorded()) {
            throw new DockerException(
                    DockerException.NOT_IMPLEMENTED,
                    ("cannot attach to '%s': a Docker client did not create it; use 'docker logs'"
                                    + " or 'docker exec'.")
                            .formatted(container.name()));
        }
        boolean terminal = container.terminal();
        long position =
                exchange.flag("logs")
                        ? 0
                        : located.engine()
                                .measure(container.id(), Instant.EPOCH, false, false)
                                .end();
        Long before = exchange.flag("stream") ? container.endedRuns() : null;
        DetachKeys keys = DetachKeys.parse(exchange.query("detachKeys"));
        AtomicBoolean over = new AtomicBoolean();
        try (ContainerOutput recorded = new ContainerOutput(engines, located, position, before)) {
            WebSocket socket = webSocket ? WebSocket.accept(exchange) : null;
            HttpConnection connection =
                    socket == null ? exchange.hijack(terminal) : socket.connection();
            // As in Docker, a WebSocket has all streams, whatever the parameters say.
            boolean input = (webSocket || exchange.flag("stdin")) && container.openStdin();
            InputStream received = socket == null ? connection.in() : socket.in();
            InputStream typed =
                    terminal && input ? keys.watch(received, connection::close) : received;
            Thread forwarder =
                    Thread.ofVirtual()
                            .name("queztl-docker-input")
                            .start(() -> forwardInput(container, typed, input, over));
            OutputStream all = socket == null ? connection.out() : socket.out();
            OutputStream out = terminal || webSocket ? all : Frames.stream(all, Frames.OUTPUT);
            OutputStream err = terminal || webSocket ? all : Frames.stream(all, Frames.ERRORS);
            boolean printed = webSocket || exchange.flag("stdout");
            boolean failed = webSocket || exchange.flag("stderr");
            if (exchange.flag("stream") || exchange.flag("logs")) {
                recorded.copyTo(frame -> {
                    boolean ofErrors = frame.kind() == OutputLog.Kind.ERRORS;
                    if (ofErrors ? failed : printed) {
                        (ofErrors ? err : out).write(frame.data());
                    }
                });
            }
            if (before != null) {
                over.set(true);
            }
            if (socket != null) {
                socket.end();
            }
            connection.endOutput();
            forwarder.join(Duration.ofSeconds(LEAVE_SECONDS));
        } finally {
            over.set(true);
        }
    }

    /** Forwards the client's input. Its end does not end the output. */
    private void forwardInput(
            ContainerState container, InputStream typed, boolean input, AtomicBoolean over) {
        byte[] bytes = new byte[ExecFrames.MAX];
        try (ContainerInput stdin = new ContainerInput(engines, container.id(), over)) {
            int n;
            while ((n = typed.read(bytes)) >= 0) {
                if (input) {
                    stdin.write(bytes, n);
                }
            }
            // As in Docker, a terminal stays open for the next client.
            if (input && container.stdinOnce() && !container.terminal()) {
                stdin.write(bytes, 0);
            }
        } catch (IOException e) {
            // The client or the container is gone; the output side notices.
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void resize(HttpExchange exchange) throws DockerException, IOException {
        Container container = containers.get(exchange);
        containers
                .node()
                .call(
                        container.id(),
                        new Operation.Resize(exchange.number("h", 24), exchange.number("w", 80)));
        exchange.empty(200);
    }
}
