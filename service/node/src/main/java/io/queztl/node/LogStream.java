package io.queztl.node;

import io.queztl.api.LogMark;
import io.queztl.api.StreamRequest;
import io.queztl.api.control.ControlClient;
import io.queztl.api.control.ExecFrames;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.api.control.VmStream;
import io.queztl.store.vm.LogReader;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The log of a background VM as a stream; with a control connection, its console. */
final class LogStream implements VmStream {
    private static final int LOG_POLL_MILLIS = 100;

    /** Short, because a user waits for the echo of each key. */
    private static final int CONSOLE_POLL_MILLIS = 20;

    private final LogReader log;
    private final boolean follow;
    private final @Nullable ControlClient console;
    private final byte[] buffer = new byte[ExecFrames.MAX];
    private final Deque<ExecFrames.Frame> preamble = new ArrayDeque<>();
    private boolean marked;
    private boolean idle;

    private LogStream(LogReader log, boolean follow, @Nullable ControlClient console) {
        this.log = log;
        this.follow = follow;
        this.console = console;
    }

    /** Takes ownership of the reader. */
    static LogStream ofLog(LogReader log, StreamRequest.Logs request) throws IOException {
        LogStream stream = new LogStream(log, request.follow(), null);
        stream.marked = request.marked();
        if (request.tailLines() != null) {
            log.tail(request.tailLines());
        } else if (log.discarded() > 0) {
            stream.noteDiscarded();
        }
        return stream;
    }

    /** Takes ownership of the reader and the client. */
    static LogStream ofConsole(LogReader log, ControlClient client, StreamRequest.Console request)
            throws IOException {
        log.tailBytes(request.tailBytes());
        return new LogStream(log, true, client);
    }

    /**
     * Makes the stream start with its offset, as {@link StreamRequest.Resumable} describes.
     *
     * @param offset null to start where the stream is
     */
    LogStream resumable(@Nullable Long offset) throws IOException {
        if (offset != null) {
            preamble.clear();
            log.seek(offset);
            if (offset < log.discarded()) {
                noteDiscarded();
            }
        }
        byte[] position = ByteBuffer.allocate(Long.BYTES).putLong(log.position()).array();
        preamble.addFirst(new ExecFrames.Frame(StreamRequest.Resumable.OFFSET, position));
        return this;
    }

    private void noteDiscarded() {
        String notice =
                "queztl: the first %d MiB of this output have been discarded.\n"
                        .formatted(log.discarded() >> 20);
        preamble.add(
                new ExecFrames.Frame(ExecFrames.ERROR, notice.getBytes(StandardCharsets.UTF_8)));
    }

    @Override
    public ExecFrames.@Nullable Frame read() throws IOException {
        if (!preamble.isEmpty()) {
            return preamble.remove();
        }
        if (idle) {
            pause();
        }
        int length = log.read(buffer);
        if (length <= 0 && !(follow && log.running())) {
            // The VM may have written its last bytes between the read and its end.
            length = log.read(buffer);
            if (length <= 0) {
                if (follow) {
                    log.requireComplete();
                }
                return null;
            }
        }
        idle = length <= 0;
        if (marked && !idle) {
            return marksOf(length);
        }
        return new ExecFrames.Frame(ExecFrames.OUTPUT, Arrays.copyOf(buffer, Math.max(length, 0)));
    }

    /** Returns the marks of the bytes in the buffer, and queues those bytes. */
    private ExecFrames.Frame marksOf(int length) throws IOException {
        long end = log.position();
        long start = end - length;
        List<LogMark> marks = log.marks(start, end, LogMark.MAX);
        if (marks.size() == LogMark.MAX) {
            end = marks.getLast().offset();
            log.seek(end);
        }
        preamble.add(
                new ExecFrames.Frame(
                        ExecFrames.OUTPUT, Arrays.copyOf(buffer, (int) (end - start))));
        return LogMark.encode(marks, start);
    }

    private void pause() throws InterruptedIOException {
        try {
            Thread.sleep(console == null ? LOG_POLL_MILLIS : CONSOLE_POLL_MILLIS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted while waiting for the VM's output");
        }
    }

    @Override
    public void write(int kind, byte[] bytes, int length) throws IOException {
        if (console == null) {
            throw new IOException("a log is read-only");
        }
        ByteBuffer data = ByteBuffer.wrap(bytes, 0, length);
        Operation<Operation.Done> operation =
                switch (kind) {
                    case ExecFrames.INPUT ->
                            new Operation.Input(
                                    StandardCharsets.ISO_8859_1.decode(data).toString());
                    case ExecFrames.RESIZE -> new Operation.Resize(data.getChar(), data.getChar());
                    default -> throw new IOException("a console takes no frame of kind " + kind);
                };
        synchronized (console) {
            Operations.ask(console, operation);
        }
    }

    @Override
    public void close() throws IOException {
        try (ControlClient _ = console) {
            log.close();
        }
    }
}
