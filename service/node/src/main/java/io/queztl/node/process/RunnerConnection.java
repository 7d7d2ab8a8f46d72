package io.queztl.node.process;

import io.queztl.api.LaunchEvent;
import io.queztl.api.LaunchJson;
import io.queztl.api.LaunchRequest;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.QueztlProgram;
import io.queztl.base.process.ShutdownHook;
import io.queztl.linux.DescriptorSocket;
import io.queztl.linux.Log;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * The events of one starting runner. Reads of pipes and sockets cannot be interrupted, so a thread
 * of its own reads them, until the runner closes its end.
 */
public final class RunnerConnection implements AutoCloseable {
    /** How long a runner may take to exit after its last event. */
    private static final Duration EXIT_TIMEOUT = Duration.ofSeconds(30);

    /** How much of a crashed runner's output an error message quotes. */
    private static final int QUOTED_BYTES = 600;

    /** An empty element marks the end. */
    private final BlockingQueue<Optional<LaunchEvent>> events = new LinkedBlockingQueue<>();

    /** Completes when the runner exits; null for a pool worker. */
    private final @Nullable CompletableFuture<Integer> status;

    /** A new process that is still starting ends with this one. */
    private final @Nullable ShutdownHook hook;

    private final Thread reader;

    private RunnerConnection(
            @Nullable CompletableFuture<Integer> status,
            @Nullable Runnable terminate,
            Transport transport) {
        this.status = status;
        hook = terminate == null ? null : ShutdownHook.add("queztl-launch-end", terminate);
        reader = Thread.ofPlatform().daemon().name("queztl-launch").start(() -> read(transport));
    }

    @FunctionalInterface
    private interface Transport {
        /** Queues all events that arrive, and closes itself. */
        void drainTo(BlockingQueue<Optional<LaunchEvent>> events) throws IOException;
    }

    /** Follows a pool worker that has accepted a request. */
    public static RunnerConnection toWorker(DescriptorSocket socket) {
        return new RunnerConnection(
                null,
                null,
                events -> {
                    try (socket) {
                        for (DescriptorSocket.Message m; (m = socket.receive()) != null; ) {
                            events.add(Optional.of(decode(m.bytes())));
                        }
                    }
                });
    }

    /** Starts a runner process, and sends it the request. */
    public static RunnerConnection toNewProcess(Home home, LaunchRequest request, Path log)
            throws IOException {
        Path folder = request.vm().folder();
        Process process =
                QueztlProgram.runner(home)
                        .directory(folder == null ? null : folder.toFile())
                        .redirectError(ProcessBuilder.Redirect.appendTo(log.toFile()))
                        .start();
        return toProcess(home, process, request);
    }

    /** Sends the request to a runner process that waits for one. */
    public static RunnerConnection toProcess(Home home, Process process, LaunchRequest request) {
        RunnerConnection connection =
                new RunnerConnection(
                        process.onExit().thenApply(Process::exitValue),
                        process::destroy,
                        events -> readLines(process.getInputStream(), events));
        try (OutputStream in = process.getOutputStream()) {
            in.write(LaunchJson.write(request, home));
        } catch (IOException e) {
            // The process has ended, which the reader finds, too.
            Log.debug(RunnerConnection.class, "the launch request", e);
        }
        return connection;
    }

    /** Sends the request to a fork of the standby runner. */
    public static RunnerConnection toFork(Home home, ForkedRunner runner, LaunchRequest request) {
        Optional<ProcessHandle> process = ProcessHandle.of(runner.pid());
        SocketChannel channel = runner.channel();
        RunnerConnection connection =
                new RunnerConnection(
                        runner.status(),
                        () -> process.ifPresent(ProcessHandle::destroy),
                        events -> readLines(Channels.newInputStream(channel), events));
        try {
            Channels.newOutputStream(channel).write(LaunchJson.write(request, home));
            channel.shutdownOutput();
        } catch (IOException e) {
            Log.debug(RunnerConnection.class, "the launch request", e); // as above
        }
        return connection;
    }

    private static void readLines(InputStream in, BlockingQueue<Optional<LaunchEvent>> events)
            throws IOException {
        try (BufferedReader lines =
                new BufferedReader(new InputStreamReader(in, StandardCharsets.UTF_8))) {
            for (String line; (line = lines.readLine()) != null; ) {
                if (!line.isEmpty()) {
                    events.add(Optional.of(decode(line.getBytes(StandardCharsets.UTF_8))));
                }
            }
        }
    }

    /** A line that is no event is output of the JVM, which a user's options have turned on. */
    private static LaunchEvent decode(byte[] message) {
        LaunchEvent event = LaunchJson.readEvent(message);
        return event == null
                ? new LaunchEvent.Progress(new String(message, StandardCharsets.UTF_8))
                : event;
    }

    private void read(Transport transport) {
        try {
            transport.drainTo(events);
        } catch (IOException e) {
            Log.debug(RunnerConnection.class, "the events of a runner", e);
        } finally {
            events.add(Optional.empty());
        }
    }

    /** Waits for the next event; null if the runner has closed the connection. */
    public @Nullable LaunchEvent next() throws InterruptedException {
        return events.take().orElse(null);
    }

    /** Waits for the next event; null if none arrives in time. */
    public @Nullable LaunchEvent next(Duration timeout) throws InterruptedException {
        Optional<LaunchEvent> event = events.poll(timeout.toMillis(), TimeUnit.MILLISECONDS);
        return event == null ? null : event.orElse(null);
    }

    /** Waits for a failed runner to exit; returns its status, or null if that is unknown. */
    public @Nullable Integer awaitExit() throws InterruptedException {
        if (status == null) {
            reader.join(EXIT_TIMEOUT);
            return null;
        }
        try {
            return status.get(EXIT_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException | TimeoutException e) {
            return null;
        }
    }

    /** The error for a runner that has ended without an event, such as a JVM that cannot start. */
    public CommandException crashed(Path log, long logStart) throws InterruptedException {
        Integer status = awaitExit();
        String output;
        try (InputStream in = Files.newInputStream(log)) {
            in.skipNBytes(logStart);
            output = new String(in.readNBytes(QUOTED_BYTES), StandardCharsets.UTF_8);
        } catch (IOException e) {
            output = ""; // the VM was deleted meanwhile
        }
        output = output.replaceAll("[\\p{Cc}\\s]+", " ").strip();
        return new CommandException(
                status == null ? ErrorCode.INTERNAL : ErrorCode.ofExitStatus(status),
                "the VM's process ended%s before its guest started%s"
                        .formatted(
                                status == null ? "" : " with status " + status,
                                output.isEmpty() ? "." : ": " + output));
    }

    /** From now on the runner outlives this process. */
    @Override
    public void close() {
        if (hook != null) {
            hook.close();
        }
    }
}
