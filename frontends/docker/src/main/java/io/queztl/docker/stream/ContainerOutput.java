package io.queztl.docker.stream;

import io.queztl.api.control.ExecFrames;
import io.queztl.api.control.VmStream;
import io.queztl.docker.cluster.Engine;
import io.queztl.docker.cluster.Engines;
import io.queztl.store.vm.OutputLog;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Reads a container's recorded output on whichever node it is. After a migration it resumes at the
 * same position, so that no output is lost or repeated.
 */
final class ContainerOutput implements Closeable {
    private final Engines engines;
    private final Engines.Located container;
    private final @Nullable Long before;
    private long position;
    private long end = Long.MAX_VALUE;

    /** Opened before the response begins: a container with {@code --rm} may be gone soon after. */
    private @Nullable VmStream first;

    /** Opens the output; see {@link Engine#output} for the parameters. */
    ContainerOutput(
            Engines engines, Engines.Located container, long position, @Nullable Long before)
            throws IOException {
        this.engines = engines;
        this.container = container;
        this.position = position;
        this.before = before;
        first = open(container.engine());
    }

    private VmStream open(Engine engine) throws IOException {
        return engine.output(container.state().id(), position, before);
    }

    /** Leaves out what is written after a position. */
    void endAt(long last) {
        end = last;
    }

    /** Passes all output to a sink. An interrupt ends it. */
    void copyTo(StreamRoutes.Sink sink) throws IOException, InterruptedException {
        try {
            engines.<Boolean>follow(
                    container,
                    engine -> {
                        try (VmStream feed = first == null ? open(engine) : first) {
                            first = null;
                            return copy(feed, sink) ? true : null;
                        }
                    });
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
    }

    /** Returns false if the container has left the feed's node. */
    private boolean copy(VmStream feed, StreamRoutes.Sink sink)
            throws IOException, InterruptedException {
        ByteBuffer announced = null;
        for (ExecFrames.Frame frame = feed.read(); frame != null; frame = feed.read()) {
            if (frame.kind() == ExecFrames.STATUS) {
                return true;
            }
            if (frame.kind() == Engine.POSITION) {
                announced = ByteBuffer.wrap(frame.data());
            } else if (announced != null) {
                position = announced.getLong();
                // A piece may have grown since the end was measured.
                long length = frame.data().length - Math.max(0, position - end);
                if (length > 0) {
                    byte[] data = Arrays.copyOf(frame.data(), (int) length);
                    deliver(frame.kind(), data, Instant.EPOCH.plusNanos(announced.getLong()), sink);
                }
                if (position > end) {
                    return true;
                }
                announced = null;
            } else if (Thread.interrupted()) {
                throw new InterruptedException();
            }
        }
        return false;
    }

    /** A failure of the client is unchecked, so that it is not retried like one of a node. */
    private static void deliver(int stream, byte[] data, Instant time, StreamRoutes.Sink sink) {
        OutputLog.Kind kind =
                stream == ExecFrames.ERROR ? OutputLog.Kind.ERRORS : OutputLog.Kind.OUTPUT;
        try {
            sink.take(new OutputLog.Frame(kind, time, data));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public void close() throws IOException {
        if (first != null) {
            first.close();
        }
    }
}
