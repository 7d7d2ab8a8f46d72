package io.queztl.docker.buildx;

import io.queztl.api.request.Failures;
import io.queztl.api.spec.Digest;
import io.queztl.docker.build.BuildProgress;
import io.queztl.docker.build.Platform;
import io.queztl.docker.grpc.Message;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Progress as BuildKit's {@code StatusResponse}s, in which each instruction is a vertex. */
final class StatusStream implements BuildProgress {
    // Fields of StatusResponse.
    private static final int VERTEXES = 1;
    private static final int STATUSES = 2;
    private static final int LOGS = 3;
    private static final int WARNINGS = 4;

    private final String build;
    private final Set<String> warned = new HashSet<>();
    private volatile @Nullable Receiver receiver;

    private String platform = "";

    // The current vertex.
    private int number;
    private String name = "";
    private @Nullable Instant started;
    private boolean cached;

    /** Carries the messages to the client. */
    @FunctionalInterface
    interface Receiver {
        void send(Message status) throws IOException;
    }

    /**
     * @param build its id, which keeps its vertexes apart from those of other builds
     */
    StatusStream(String build) {
        this.build = build;
    }

    /** Sets what carries the progress; without one it is dropped. */
    void sendTo(@Nullable Receiver target) {
        receiver = target;
    }

    private void send(int field, Message message) throws IOException {
        Receiver target = receiver;
        if (target != null) {
            target.send(new Message().add(field, message));
        }
    }

    private String digest() {
        return Digest.of((build + " " + number).getBytes(StandardCharsets.UTF_8));
    }

    /** {@code Vertex}: digest, name, cached, started. */
    private Message vertex(Instant since) {
        return new Message().add(1, digest()).add(3, name).add(4, cached ? 1 : 0).add(5, since);
    }

    /** Ends the current vertex, and begins the next. */
    synchronized void begin(String title) throws IOException {
        end("");
        number++;
        name = Failures.shortened(title);
        cached = false;
        started = Instant.now();
        send(VERTEXES, vertex(started));
    }

    /**
     * Ends the current vertex, if there is one.
     *
     * @param error empty if it has succeeded
     */
    synchronized void end(String error) throws IOException {
        Instant since = started;
        started = null;
        if (since != null) {
            send(VERTEXES, vertex(since).add(6, Instant.now()).add(7, Failures.shortened(error)));
        }
    }

    /** Adds a finished task to the current vertex. */
    synchronized void done(String task) throws IOException {
        // VertexStatus: id, vertex, timestamp, started, completed.
        Instant now = Instant.now();
        send(
                STATUSES,
                new Message().add(1, task).add(2, digest()).add(6, now).add(7, now).add(8, now));
    }

    @Override
    public void step(int step, int total, String instruction) throws IOException {
        begin("[%s%d/%d] %s".formatted(platform, step, total, instruction));
    }

    @Override
    public void platform(Platform next) {
        platform = next + " ";
    }

    @Override
    public synchronized void cached() {
        cached = true;
    }

    @Override
    public void detail(String text) {
        // BuildKit shows no ids of containers.
    }

    @Override
    public synchronized void output(byte[] bytes, boolean errors) throws IOException {
        // VertexLog: vertex, timestamp, stream, bytes.
        send(
                LOGS,
                new Message()
                        .add(1, digest())
                        .add(2, Instant.now())
                        .add(3, errors ? 2 : 1)
                        .add(4, bytes));
    }

    @Override
    public synchronized void warning(String text) throws IOException {
        // VertexWarning: vertex, level, summary.
        if (warned.add(text)) {
            send(WARNINGS, new Message().add(1, digest()).add(2, 1).add(3, text));
        }
    }
}
