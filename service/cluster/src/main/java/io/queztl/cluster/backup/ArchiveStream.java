package io.queztl.cluster.backup;

import io.queztl.api.control.ExecFrames;
import io.queztl.api.control.VmStream;
import io.queztl.base.CommandException;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Arrays;
import java.util.Queue;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Carries an archive from the thread that makes it to a reader, who sets the pace. */
final class ArchiveStream implements VmStream {
    private static final int FRAMES = 16;
    private static final Duration POLL = Duration.ofMillis(100);

    private final BlockingQueue<ExecFrames.Frame> frames = new ArrayBlockingQueue<>(FRAMES);
    private final CompletableFuture<Boolean> begun = new CompletableFuture<>();
    private final Thread maker;

    /** Warnings from before the archive, which must not hide a refusal. */
    private final Queue<ExecFrames.Frame> lines = new ConcurrentLinkedQueue<>();

    private volatile boolean closed;
    private volatile @Nullable Exception failure;

    /** Writes the archive. */
    @FunctionalInterface
    interface Maker {
        void make(ArchiveStream stream) throws InterruptedException;
    }

    private ArchiveStream(Maker work) {
        maker = Thread.ofPlatform().daemon().name("queztl-backup-files").unstarted(() -> run(work));
    }

    /** Returns the stream once it has data; a failure before that is thrown here. */
    static VmStream start(Maker work) throws InterruptedException {
        ArchiveStream stream = new ArchiveStream(work);
        stream.maker.start();
        try {
            stream.begun.get();
            return stream;
        } catch (ExecutionException e) {
            throw e.getCause() instanceof RuntimeException cause
                    ? cause
                    : new IllegalStateException(e);
        } catch (InterruptedException e) {
            stream.close();
            throw e;
        }
    }

    private void run(Maker work) {
        try {
            work.make(this);
        } catch (InterruptedException | RuntimeException e) {
            failure = e;
            begun.completeExceptionally(e);
        } finally {
            begun.complete(true);
        }
    }

    /** Returns where the archive is written. It must be flushed. */
    OutputStream output() {
        OutputStream direct =
                new OutputStream() {
                    @Override
                    public void write(int b) throws IOException {
                        put(new byte[] {(byte) b});
                    }

                    @Override
                    public void write(byte[] bytes, int start, int length) throws IOException {
                        for (int at = start; at < start + length; at += ExecFrames.MAX) {
                            int end = Math.min(start + length, at + ExecFrames.MAX);
                            put(Arrays.copyOfRange(bytes, at, end));
                        }
                    }
                };
        return new BufferedOutputStream(direct, ExecFrames.MAX);
    }

    private void put(byte[] data) throws IOException {
        begun.complete(true);
        try {
            ExecFrames.Frame frame = new ExecFrames.Frame(ExecFrames.OUTPUT, data);
            while (closed || !frames.offer(frame, POLL.toMillis(), TimeUnit.MILLISECONDS)) {
                if (closed) {
                    throw new InterruptedIOException("its reader has left");
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("it was cancelled");
        }
    }

    /** Adds a line for the reader's standard error. */
    void line(String text) {
        lines.add(
                new ExecFrames.Frame(
                        ExecFrames.ERROR, (text + "\n").getBytes(StandardCharsets.UTF_8)));
    }

    @Override
    public ExecFrames.@Nullable Frame read() throws IOException {
        try {
            while (true) {
                boolean ended = !maker.isAlive();
                ExecFrames.Frame frame = lines.poll();
                if (frame == null) {
                    frame = frames.poll(ended ? 0 : POLL.toMillis(), TimeUnit.MILLISECONDS);
                }
                if (frame == null && ended && failure instanceof Exception e) {
                    throw new IOException(e.getMessage(), e);
                }
                if (frame != null || ended) {
                    return frame;
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted while reading a backup");
        }
    }

    @Override
    public void write(int kind, byte[] bytes, int length) {
        throw CommandException.usage("the files of a backup take no input.");
    }

    @Override
    public void close() {
        closed = true;
        maker.interrupt();
    }
}
