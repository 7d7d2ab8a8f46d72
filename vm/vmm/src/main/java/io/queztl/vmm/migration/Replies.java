package io.queztl.vmm.migration;

import io.queztl.vmm.migration.FrameStream.Frame;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.List;

/**
 * Reads the target's frames on a thread of its own, so that an error message arrives while the
 * source is writing. It closes the connection after the last frame.
 */
final class Replies {
    private static final long POLL_MILLIS = 20;

    private final FrameStream stream;
    private final StreamWatch watch;
    private final List<SourceExtension> extensions;
    private final FrameType last;
    private final Thread reader;

    /** At most RAN and COMPLETE are outstanding together. */
    private final ArrayDeque<FrameType> arrived = new ArrayDeque<>(); // guarded by this

    private volatile boolean refused;
    private volatile boolean complete;
    private volatile long startNanos;

    Replies(
            FrameStream stream,
            StreamWatch watch,
            List<SourceExtension> extensions,
            boolean postCopy) {
        this.stream = stream;
        this.watch = watch;
        this.extensions = extensions;
        last = postCopy ? FrameType.COMPLETE : FrameType.RAN;
        reader =
                Thread.ofPlatform().daemon().name("queztl-migration-replies").unstarted(this::read);
    }

    void start() {
        reader.start();
    }

    private void read() {
        try {
            while (!complete) {
                accept(stream.read());
            }
        } catch (IOException | RuntimeException e) {
            refused = e instanceof FrameStream.PeerError;
            watch.fail(e);
        } finally {
            synchronized (this) {
                notifyAll();
            }
            stream.close();
        }
    }

    private void accept(Frame frame) throws IOException {
        if (frame.type() == FrameType.EXTENSION) {
            int index = frame.payload().getInt();
            if (index < 0 || index >= extensions.size()) {
                throw MigrationException.malformed("there is no extension " + index);
            }
            extensions.get(index).receive(frame.rest());
            return;
        }
        if (frame.type() == FrameType.RAN) {
            startNanos = frame.payload().getLong();
        }
        synchronized (this) {
            if (arrived.size() == 2) {
                throw frame.type().unexpected();
            }
            arrived.add(frame.type());
            complete = frame.type() == last;
            notifyAll();
        }
    }

    /** Waits for the next reply, which must be of this type. */
    synchronized void await(FrameType expected) throws IOException, InterruptedException {
        while (arrived.isEmpty()) {
            watch.check();
            if (complete) {
                throw last.unexpected();
            }
            wait(POLL_MILLIS);
        }
        FrameType type = arrived.remove();
        if (type != expected) {
            throw type.unexpected();
        }
    }

    /** Waits until the connection has ended, which {@link StreamWatch} bounds. */
    void awaitEnd() {
        watch.closeSoon();
        try {
            reader.join();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Whether the target has sent an error message; before RAN, it then never runs the guest. */
    boolean refused() {
        return refused;
    }

    /** Whether the target needs nothing more. */
    boolean complete() {
        return complete;
    }

    /** The time that the target reports from the arrival of GO to the start of the guest. */
    long startNanos() {
        return startNanos;
    }
}
