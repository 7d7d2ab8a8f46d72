package io.queztl.docker.stream;

import io.queztl.api.StreamRequest;
import io.queztl.api.control.ExecFrames;
import io.queztl.api.control.Operation;
import io.queztl.api.control.VmStream;
import io.queztl.base.CommandException;
import io.queztl.base.DebugLog;
import io.queztl.docker.container.Container;
import io.queztl.docker.container.Containers;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.Frames;
import io.queztl.docker.http.HttpConnection;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.http.Routes;
import io.queztl.store.vm.OutputLog;
import io.queztl.store.vm.OutputReader;
import io.queztl.store.vm.StoredVm;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/** The standard streams of containers: {@code logs}, {@code attach} and {@code resize}. */
public final class StreamRoutes {
    private static final int LONGEST_PAUSE = 40;
    private static final int CONNECT_MILLIS = 20;

    /** How long a client has to close its end after the last output. */
    private static final int LEAVE_SECONDS = 10;

    private final Containers containers;

    private StreamRoutes(Containers containers) {
        this.containers = containers;
    }

    public static void addTo(Routes routes, Containers containers) {
        StreamRoutes all = new StreamRoutes(containers);
        routes.add("GET", "/containers/{id}/logs", all::logs);
        routes.add("POST", "/containers/{id}/attach", all::attach);
        routes.add("POST", "/containers/{id}/resize", all::resize);
    }

    private static OutputReader reader(Container container) throws DockerException, IOException {
        if (Files.notExists(OutputLog.file(container.vm()))) {
            throw new DockerException(
                    DockerException.NOT_IMPLEMENTED,
                    ("cannot attach to '%s': a Docker client did not create it; use 'docker logs'"
                                    + " or 'docker exec'.")
                            .formatted(container.vm().title()));
        }
        return new OutputReader(OutputLog.file(container.vm()));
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
        Container container = containers.get(exchange);
        boolean output = exchange.flag("stdout");
        boolean errors = exchange.flag("stderr");
        if (!output && !errors) {
            throw new DockerException(
                    DockerException.BAD_REQUEST,
                    "Bad parameters: you must choose at least one stream");
        }
        if (Files.notExists(OutputLog.file(container.vm()))) {
            plainLog(exchange, container);
            return;
        }
        boolean terminal = container.terminal();
        Instant since = exchange.time("since", Instant.MIN);
        Instant until = exchange.time("until", Instant.MAX);
        String tail = exchange.query("tail");
        StoredVm vm = container.vm();
        boolean follows = exchange.flag("follow") && vm.running();
        try (OutputReader reader = reader(container);
                EndWatch watch =
                        follows
                                ? new EndWatch(containers, container, container.runs() - 1)
                                : null) {
            long skipped =
                    tail.matches("[0-9]{1,15}")
                            ? LogLines.count(reader, since, output, errors) - Long.parseLong(tail)
                            : 0;
            AtomicBoolean end = watch == null ? new AtomicBoolean(true) : watch.over;
            try (OutputStream out = exchange.stream(Frames.contentType(terminal))) {
                exchange.onDisconnect(() -> end.set(true));
                LogLines lines =
                        new LogLines(
                                exchange.flag("timestamps"),
                                skipped,
                                terminal ? out : Frames.stream(out, Frames.OUTPUT),
                                terminal ? out : Frames.stream(out, Frames.ERRORS));
                follow(
                        reader,
                        end,
                        frame -> {
                            boolean requested =
                                    frame.kind() == OutputLog.Kind.OUTPUT ? output : errors;
                            if (requested
                                    && !frame.time().isBefore(since)
                                    && frame.time().isBefore(until)) {
                                lines.take(frame);
                            }
                        });
            }
        }
    }

    /** The log of a VM from another front end has no timestamps, and only one stream. */
    private void plainLog(HttpExchange exchange, Container container)
            throws DockerException, IOException {
        if (exchange.flag("timestamps") || exchange.flag("since") || exchange.flag("until")) {
            throw new DockerException(
                    DockerException.NOT_IMPLEMENTED,
                    ("the log of '%s' has no timestamps, since a Docker client did not create it;"
                                    + " leave out --timestamps, --since and --until.")
                            .formatted(container.vm().title()));
        }
        String tail = exchange.query("tail");
        StreamRequest request =
                new StreamRequest.Logs(
                        tail.matches("[0-9]{1,15}") ? Long.valueOf(tail) : null,
                        exchange.flag("follow"));
        boolean terminal = container.terminal();
        AtomicBoolean connected = new AtomicBoolean(true);
        try (VmStream log = containers.node().open(container.id(), request);
                OutputStream out = exchange.stream(Frames.contentType(terminal))) {
            exchange.onDisconnect(() -> connected.set(false));
            OutputStream output = terminal ? out : Frames.stream(out, Frames.OUTPUT);
            OutputStream discarded = OutputStream.nullOutputStream();
            log.copyTo(exchange.flag("stdout") ? output : discarded, discarded, connected::get);
        }
    }

    // ---- attaching

    /** Clients also attach before the start; the stream then lasts until the end of that run. */
    private void attach(HttpExchange exchange)
            throws DockerException, IOException, InterruptedException {
        Container container = containers.get(exchange);
        boolean terminal = container.terminal();
        boolean input = exchange.flag("stdin") && container.config().flag("OpenStdin");
        boolean once = container.config().flag("StdinOnce");
        long before = container.endedRuns();
        try (OutputReader reader = reader(container);
                EndWatch watch = new EndWatch(containers, container, before)) {
            if (!exchange.flag("logs")) {
                while (reader.next() != null) {
                    // Skips earlier output.
                }
            }
            AtomicBoolean over = watch.over;
            HttpConnection connection = exchange.hijack(terminal);
            Thread forwarder =
                    Thread.ofVirtual()
                            .name("queztl-docker-input")
                            .start(() ->
                                    forwardInput(container.vm(), connection, input, once, over));
            OutputStream all = connection.out();
            OutputStream out = terminal ? all : Frames.stream(all, Frames.OUTPUT);
            OutputStream err = terminal ? all : Frames.stream(all, Frames.ERRORS);
            boolean printed = exchange.flag("stdout");
            boolean failed = exchange.flag("stderr");
            if (exchange.flag("stream") || exchange.flag("logs")) {
                follow(
                        reader,
                        exchange.flag("stream") ? over : new AtomicBoolean(true),
                        frame -> {
                            boolean ofErrors = frame.kind() == OutputLog.Kind.ERRORS;
                            if (ofErrors ? failed : printed) {
                                (ofErrors ? err : out).write(frame.data());
                            }
                        });
            }
            connection.endOutput();
            forwarder.join(Duration.ofSeconds(LEAVE_SECONDS));
        }
    }

    /** Forwards the client's input. Its end does not end the output. */
    private void forwardInput(
            StoredVm vm,
            HttpConnection connection,
            boolean input,
            boolean once,
            AtomicBoolean over) {
        byte[] bytes = new byte[ExecFrames.MAX];
        try (VmStream client = input ? connect(vm, over) : null) {
            int n;
            while ((n = connection.read(bytes, 0, bytes.length)) >= 0) {
                if (client != null && !over.get()) {
                    try {
                        client.write(ExecFrames.INPUT, bytes, n);
                    } catch (IOException e) {
                        // The container is exiting, or has closed its input.
                    }
                }
            }
            if (client != null && once) {
                client.write(ExecFrames.INPUT, bytes, 0);
            }
        } catch (IOException e) {
            // The client or the container is gone; the output side notices.
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Attaches to the VM's input once it is running; null if the run ends first. */
    private @Nullable VmStream connect(StoredVm vm, AtomicBoolean over)
            throws IOException, InterruptedException {
        while (!over.get()) {
            if (vm.running()) {
                try {
                    return containers.node().open(vm.id(), new StreamRequest.Attach());
                } catch (CommandException e) {
                    DebugLog.ended(
                            StreamRoutes.class, "attaching to a VM that is still starting", e);
                }
            }
            TimeUnit.MILLISECONDS.sleep(CONNECT_MILLIS);
        }
        return null;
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
