package io.queztl.docker.stream;

import io.queztl.api.control.ExecFrames;
import io.queztl.api.control.VmStream;
import io.queztl.docker.cluster.Engine;
import io.queztl.store.vm.OutputLog;
import io.queztl.store.vm.OutputReader;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** The recorded output of a container on this node, in the frames of {@link Engine#output}. */
public final class OutputFeed implements VmStream {
    private static final int LONGEST_PAUSE = 40;

    /** After this many pauses without output, the reader gets an empty frame. */
    private static final int IDLE_PAUSES = 20;

    private enum Run {
        RUNNING,
        ENDED,
        LEFT
    }

    private final OutputReader reader;
    private final @Nullable Thread watcher;
    private volatile Run run = Run.ENDED;
    private ExecFrames.@Nullable Frame pending;
    private boolean finished;

    /**
     * Takes over a reader; see {@link Engine#output} for the other parameters.
     *
     * @param engine this node's
     */
    public OutputFeed(OutputReader reader, Engine engine, String id, @Nullable Long before) {
        this.reader = reader;
        if (before == null) {
            watcher = null;
        } else {
            run = Run.RUNNING;
            watcher =
                    Thread.ofVirtual()
                            .name("queztl-docker-end")
                            .start(() -> watch(engine, id, before));
        }
    }

    private void watch(Engine engine, String id, long before) {
        Run end = Run.LEFT;
        try {
            end = engine.awaitExit(id, before) == null ? Run.LEFT : Run.ENDED;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            run = end;
        }
    }

    /** See {@link Engine#measure}. */
    public static Engine.OutputSize measure(
            OutputReader reader, Instant since, boolean output, boolean errors) throws IOException {
        long lines = LogLines.count(reader, since, output, errors);
        return new Engine.OutputSize(lines, reader.position());
    }

    @Override
    public ExecFrames.@Nullable Frame read() throws IOException {
        ExecFrames.Frame data = pending;
        pending = null;
        if (data != null || finished) {
            return data;
        }
        for (int pauses = 0; pauses < IDLE_PAUSES; pauses++) {
            // Checked before the read, so that the last output is not lost.
            Run last = run;
            OutputLog.Frame frame = reader.next();
            if (frame != null) {
                return announce(frame);
            }
            if (last != Run.RUNNING) {
                finished = true;
                return last == Run.LEFT
                        ? null
                        : new ExecFrames.Frame(ExecFrames.STATUS, new byte[Integer.BYTES]);
            }
            pause(Math.min(1 << pauses, LONGEST_PAUSE));
        }
        return new ExecFrames.Frame(ExecFrames.OUTPUT, new byte[0]);
    }

    private ExecFrames.Frame announce(OutputLog.Frame frame) {
        int kind = frame.kind() == OutputLog.Kind.ERRORS ? ExecFrames.ERROR : ExecFrames.OUTPUT;
        pending = new ExecFrames.Frame(kind, frame.data());
        Instant time = frame.time();
        long nanos = TimeUnit.SECONDS.toNanos(time.getEpochSecond()) + time.getNano();
        ByteBuffer position = ByteBuffer.allocate(2 * Long.BYTES);
        return new ExecFrames.Frame(
                Engine.POSITION, position.putLong(reader.position()).putLong(nanos).array());
    }

    /** The end of the run ends the pause. */
    private void pause(int millis) throws InterruptedIOException {
        try {
            Objects.requireNonNull(watcher).join(millis);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted while waiting for output");
        }
    }

    @Override
    public void write(int kind, byte[] bytes, int length) throws IOException {
        throw new IOException("a container's output takes no input");
    }

    @Override
    public void close() throws IOException {
        if (watcher != null) {
            watcher.interrupt();
        }
        reader.close();
    }
}
