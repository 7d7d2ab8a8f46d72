package io.queztl.node;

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
import java.util.Arrays;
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
    private @Nullable String notice;
    private boolean idle;

    private LogStream(LogReader log, boolean follow, @Nullable ControlClient console) {
        this.log = log;
        this.follow = follow;
        this.console = console;
    }

    /** Takes ownership of the reader. */
    static LogStream ofLog(LogReader log, StreamRequest.Logs request) throws IOException {
        LogStream stream = new LogStream(log, request.follow(), null);
        if (request.tailLines() != null) {
            log.tail(request.tailLines());
        } else if (log.discarded() > 0) {
            stream.notice =
                    "queztl: the first %d MiB of this output have been discarded.\n"
                            .formatted(log.discarded() >> 20);
        }
        return stream;
    }

    /** Takes ownership of the reader and the client. */
    static LogStream ofConsole(LogReader log, ControlClient client, StreamRequest.Console request)
            throws IOException {
        log.tailBytes(request.tailBytes());
        return new LogStream(log, true, client);
    }

    @Override
    public ExecFrames.@Nullable Frame read() throws IOException {
        if (notice != null) {
            byte[] text = notice.getBytes(StandardCharsets.UTF_8);
            notice = null;
            return new ExecFrames.Frame(ExecFrames.ERROR, text);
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
        return new ExecFrames.Frame(ExecFrames.OUTPUT, Arrays.copyOf(buffer, Math.max(length, 0)));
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
