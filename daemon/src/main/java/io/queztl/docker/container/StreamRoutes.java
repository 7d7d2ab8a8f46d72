package io.queztl.docker.container;

import io.queztl.api.control.ControlClient;
import io.queztl.api.control.ExecFrames;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.base.CommandException;
import io.queztl.docker.SystemRoutes;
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
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/** What containers print and read, and what they take of the host. */
public final class StreamRoutes {
    private static final int LONGEST_PAUSE = 40;
    private static final int CONNECT_MILLIS = 20;

    /** For a client that has read all to close its end. */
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
                    DockerException.UNKNOWN_HERE,
                    "'queztl logs %s' prints what this VM has printed; Docker's clients see that of"
                                    .formatted(container.vm().title())
                            + " containers that they have made.");
        }
        return new OutputReader(OutputLog.file(container.vm()));
    }

    /** Takes what a program prints. */
    public interface Sink {
        void take(OutputLog.Frame frame) throws IOException;
    }

    /** Passes on what there is and what comes, until it is over. */
    public static void follow(OutputReader reader, AtomicBoolean over, Sink sink)
            throws IOException, InterruptedException {
        int pause = 1;
        for (; ; ) {
            // Asked first: the last words come before the end.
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

    private void logs(HttpExchange call) throws DockerException, IOException, InterruptedException {
        Container container = containers.get(call);
        boolean output = call.flag("stdout");
        boolean errors = call.flag("stderr");
        if (!output && !errors) {
            throw new DockerException(
                    DockerException.BAD, "Bad parameters: you must choose at least one stream");
        }
        boolean terminal = container.terminal();
        Instant since = SystemRoutes.time(call, "since", Instant.MIN);
        Instant until = SystemRoutes.time(call, "until", Instant.MAX);
        String tail = call.query("tail");
        StoredVm vm = container.vm();
        boolean follows = call.flag("follow") && vm.running();
        try (OutputReader reader = reader(container);
                EndWatch watch =
                        follows ? new EndWatch(containers, vm, Containers.number(vm) - 1) : null) {
            long skipped =
                    tail.matches("[0-9]{1,15}")
                            ? LogLines.count(reader, since, output, errors) - Long.parseLong(tail)
                            : 0;
            AtomicBoolean end = watch == null ? new AtomicBoolean(true) : watch.over;
            try (OutputStream out =
                    call.stream(
                            "application/vnd.docker.%s-stream"
                                    .formatted(terminal ? "raw" : "multiplexed"))) {
                call.whenLeft(() -> end.set(true));
                LogLines lines =
                        new LogLines(
                                call.flag("timestamps"),
                                skipped,
                                terminal ? out : Frames.stream(out, Frames.OUTPUT),
                                terminal ? out : Frames.stream(out, Frames.ERRORS));
                follow(
                        reader,
                        end,
                        frame -> {
                            boolean wanted =
                                    frame.kind() == OutputLog.Kind.OUTPUT ? output : errors;
                            if (wanted
                                    && !frame.time().isBefore(since)
                                    && frame.time().isBefore(until)) {
                                lines.take(frame);
                            }
                        });
            }
        }
    }

    // ---- attaching

    /** Comes before the start, too: then it goes on until the end of that run. */
    private void attach(HttpExchange call)
            throws DockerException, IOException, InterruptedException {
        Container container = containers.get(call);
        boolean terminal = container.terminal();
        boolean input = call.flag("stdin") && container.config().flag("OpenStdin");
        boolean once = container.config().flag("StdinOnce");
        long before = Containers.before(container.vm());
        try (OutputReader reader = reader(container);
                EndWatch watch = new EndWatch(containers, container.vm(), before)) {
            if (!call.flag("logs")) {
                while (reader.next() != null) {
                    // It was printed before.
                }
            }
            AtomicBoolean over = watch.over;
            HttpConnection wire = call.takeOver(terminal);
            Thread typing =
                    Thread.ofVirtual()
                            .name("queztl-docker-input")
                            .start(() -> type(container.vm(), wire, input, once, over));
            OutputStream all = wire.out();
            OutputStream out = terminal ? all : Frames.stream(all, Frames.OUTPUT);
            OutputStream err = terminal ? all : Frames.stream(all, Frames.ERRORS);
            boolean printed = call.flag("stdout");
            boolean failed = call.flag("stderr");
            if (call.flag("stream") || call.flag("logs")) {
                follow(
                        reader,
                        call.flag("stream") ? over : new AtomicBoolean(true),
                        frame -> {
                            boolean ofErrors = frame.kind() == OutputLog.Kind.ERRORS;
                            if (ofErrors ? failed : printed) {
                                (ofErrors ? err : out).write(frame.data());
                            }
                        });
            }
            wire.endOutput();
            boolean _ = typing.join(Duration.ofSeconds(LEAVE_SECONDS));
        }
    }

    /**
     * Passes on what the client types, if it does; its end may mean that only the output counts.
     */
    private void type(
            StoredVm vm, HttpConnection wire, boolean input, boolean once, AtomicBoolean over) {
        byte[] bytes = new byte[ExecFrames.MAX];
        try (ControlClient client = input ? connect(vm, over) : null) {
            int n;
            while ((n = wire.read(bytes, 0, bytes.length)) >= 0) {
                if (client != null && !over.get()) {
                    try {
                        ExecFrames.send(client.connection(), ExecFrames.INPUT, bytes, 0, n);
                    } catch (IOException e) {
                        // It ends, or reads no more.
                    }
                }
            }
            if (client != null && once) {
                ExecFrames.send(client.connection(), ExecFrames.INPUT, ByteBuffer.allocate(0));
            }
        } catch (IOException e) {
            // One of both is gone, which the output shows.
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Waits until a VM runs; null if it has ended by then. */
    private @Nullable ControlClient connect(StoredVm vm, AtomicBoolean over)
            throws InterruptedException {
        while (!over.get()) {
            if (vm.running()) {
                ControlClient client = null;
                try {
                    client = containers.vms().connect(vm.id());
                    Operations.ask(client, new Operation.Attach());
                    return client;
                } catch (CommandException e) {
                    if (client != null) {
                        client.close();
                    }
                }
            }
            TimeUnit.MILLISECONDS.sleep(CONNECT_MILLIS);
        }
        return null;
    }

    private void resize(HttpExchange call) throws DockerException, IOException {
        Container container = containers.get(call);
        try (ControlClient client = containers.vms().connect(container.id())) {
            Operations.ask(
                    client, new Operation.Resize(call.number("h", 24), call.number("w", 80)));
        }
        call.nothing(200);
    }
}
