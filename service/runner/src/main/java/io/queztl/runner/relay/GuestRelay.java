package io.queztl.runner.relay;

import io.queztl.api.control.ControlException;
import io.queztl.linux.Log;
import io.queztl.runner.agent.AgentSession;
import io.queztl.runner.agent.GuestAgent;
import io.queztl.runner.agent.GuestProgram;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;

/** One run of the relay program in this process's guest. */
final class GuestRelay implements AutoCloseable {
    private static final int MAX_ERRORS = 1000;

    private final CompletableFuture<AgentSession> session = new CompletableFuture<>();
    private final ByteArrayOutputStream errors = new ByteArrayOutputStream();

    /** A connection's thread may be interrupted, which must not cut a frame short. */
    private final ExecutorService sender =
            Executors.newSingleThreadExecutor(
                    Thread.ofPlatform().daemon().name("queztl-sockets").factory());

    /**
     * Starts the program.
     *
     * @param out receives its frames
     */
    void start(GuestAgent agent, List<String> paths, OutputStream out)
            throws ControlException, InterruptedException {
        OutputStream err =
                new OutputStream() {
                    @Override
                    public void write(int b) {
                        if (errors.size() < MAX_ERRORS) {
                            errors.write(b);
                        }
                    }
                };
        session.complete(agent.start(GuestProgram.relay(paths), out, err));
    }

    void send(RelayFrame frame) {
        send(frame.encoded());
    }

    /** Writes to the program's input; waits while it does not read. Any thread may call. */
    void send(byte[] bytes) {
        try {
            sender.submit(
                            () -> {
                                session.get().input(bytes, bytes.length);
                                return null;
                            })
                    .get();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (RejectedExecutionException | ExecutionException | CancellationException e) {
            Log.debug(GuestRelay.class, "a frame for a relay that has ended", e);
        }
    }

    /**
     * Waits for some time.
     *
     * @throws IOException if the program has ended or has broken the protocol
     */
    void await(Duration time) throws IOException, InterruptedException {
        AgentSession running = session.join();
        running.await(time.toMillis());
        if (running.failure(0) instanceof IOException failure) {
            throw failure;
        }
        if (running.isFinished()) {
            String said =
                    errors.toString(StandardCharsets.UTF_8)
                            .replaceAll("^queztl: |\\.\\s*$|\\p{Cc}", "");
            throw new IOException(said);
        }
    }

    /** Its peer is gone. The program closes its ports, and ends when it has delivered all data. */
    void release() throws InterruptedException {
        AgentSession running = session.join();
        running.endInput();
        running.close();
    }

    /** Ends the program, so that its sockets are free for the next. */
    @Override
    public void close() {
        sender.shutdownNow().forEach(waiting -> ((Future<?>) waiting).cancel(false));
        if (!session.isDone()) {
            return;
        }
        try (AgentSession running = session.join()) {
            if (!running.isFinished()) {
                running.kill();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
