package io.queztl.runner.agent;

import io.queztl.linux.Terminal;
import java.io.IOException;
import java.io.OutputStream;
import java.util.List;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * A program that runs in the guest, and its streams. What it prints is held back in the guest as
 * long as the host's streams do not take it; what it reads goes out as far as it has read before,
 * but for a window.
 */
public final class AgentSession implements AutoCloseable {
    /** Bytes that a guest may have printed before the host has written them. */
    static final int OUTPUT_WINDOW = 256 << 10;

    /** Bytes that are on their way to a program at most. */
    public static final int INPUT_WINDOW = 1 << 20;

    private static final int SIGTERM = 15;
    private static final int SIGKILL = 9;
    private static final int KILL_MILLIS = 3000;
    private static final int GRANT_BYTES = 32 << 10;

    private final AgentLink link;
    private final int id;
    private final List<StreamWriter> writers;
    private final CompletableFuture<Integer> end = new CompletableFuture<>();
    private final Runnable whenEnded;
    // guarded by this
    private long sent;
    private long consumed;
    private boolean over;
    private boolean alone;

    /** Bytes that each stream has brought, less the room given for them. */
    private final long[] owed = new long[2];

    /**
     * @param whenEnded run on the device's thread, which must not wait
     */
    AgentSession(AgentLink link, int id, OutputStream out, OutputStream err, Runnable whenEnded) {
        this.whenEnded = whenEnded;
        this.link = link;
        this.id = id;
        writers = List.of(writer(0, "out", out), writer(1, "err", err));
    }

    private StreamWriter writer(int which, String name, OutputStream stream) {
        return new StreamWriter(
                "agent-" + name,
                stream,
                OUTPUT_WINDOW,
                new StreamWriter.Listener() {
                    private int granted;

                    @Override
                    public void written(int bytes) {
                        granted += bytes;
                        if (granted >= GRANT_BYTES) {
                            grant(which, granted);
                            granted = 0;
                        }
                    }

                    @Override
                    public void failed() {
                        tell(AgentLink.READER_GONE, which);
                    }
                });
    }

    private void grant(int stream, int bytes) {
        synchronized (this) {
            owed[stream] -= bytes;
        }
        tell(AgentLink.ROOM, stream, bytes);
    }

    private void tell(int kind, int... numbers) {
        try {
            link.send(id, kind, numbers);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    // ---- to the program

    /** Sends the program what it reads; waits while it does not. */
    public void input(byte[] bytes, int length) throws InterruptedException {
        int done = 0;
        while (done < length) {
            int n;
            synchronized (this) {
                while (!over && sent - consumed >= INPUT_WINDOW) {
                    wait();
                }
                if (over) {
                    return;
                }
                long room = INPUT_WINDOW - (sent - consumed);
                n = (int) Math.min(Math.min(length - done, room), AgentLink.MAX_FRAME);
                sent += n;
            }
            link.send(id, AgentLink.INPUT, bytes, done, n);
            done += n;
        }
    }

    /** There is no more for the program to read. */
    public void endInput() throws InterruptedException {
        link.send(id, AgentLink.END_OF_INPUT);
    }

    /** How much of its input the program has read. */
    public synchronized long consumed() {
        return consumed;
    }

    /**
     * Waits until the program has read more than so many bytes, or has ended.
     *
     * @return false once it has ended
     */
    public synchronized boolean awaitConsumed(long bytes, long millis) throws InterruptedException {
        if (!over && consumed <= bytes) {
            wait(millis);
        }
        return !over;
    }

    /** Nobody reads its output (0) or its errors (1) any more: it learns that when it prints. */
    public void readerGone(int stream) throws InterruptedException {
        link.send(id, AgentLink.READER_GONE, stream);
    }

    /** The terminal that the program has been given has another size. */
    public void resize(Terminal.Size size) throws InterruptedException {
        link.send(id, AgentLink.RESIZE, size.rows() & 0xffff | size.columns() << 16);
    }

    /** Sends it a signal, by the number that Linux has for it; not to what it has started. */
    public void signal(int number) throws InterruptedException {
        link.send(id, AgentLink.SIGNAL, number, 0);
    }

    /** Has the guest end it, by SIGTERM and then by SIGKILL, and waits a little for that. */
    public void kill() throws InterruptedException {
        for (int signal : new int[] {SIGTERM, SIGKILL}) {
            link.send(id, AgentLink.SIGNAL, signal);
            if (await(KILL_MILLIS).isPresent()) {
                return;
            }
        }
    }

    /** Leaves it to itself, in copies of the VM, too. What it prints is still taken. */
    public synchronized void leave() {
        alone = true;
    }

    // ---- its end

    /**
     * Waits until the program has ended and all that it has printed is written.
     *
     * @return its status; empty if that is not so after so many milliseconds
     */
    public OptionalInt await(long millis) throws InterruptedException {
        try {
            int status = end.get(millis, TimeUnit.MILLISECONDS);
            return flush(millis) ? OptionalInt.of(status) : OptionalInt.empty();
        } catch (TimeoutException e) {
            return OptionalInt.empty();
        } catch (ExecutionException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Its status, if it has ended. */
    public OptionalInt status() {
        return end.isDone() ? OptionalInt.of(end.join()) : OptionalInt.empty();
    }

    /** Why its output (0) or its errors (1) could not be written; null if they could. */
    public @Nullable IOException failure(int stream) {
        return writers.get(stream).failure();
    }

    /** Writes what has come of a program that will not end any more. */
    public boolean flush(long millis) throws InterruptedException {
        writers.forEach(StreamWriter::end);
        try {
            CompletableFuture<Void> all =
                    CompletableFuture.allOf(writers.get(0).drained(), writers.get(1).drained());
            all.get(millis, TimeUnit.MILLISECONDS);
            return true;
        } catch (TimeoutException e) {
            return false;
        } catch (ExecutionException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Leaves the program alone; what it still prints is dropped. */
    @Override
    public void close() {
        if (!end.isDone()) {
            tell(AgentLink.READER_GONE, 0);
            tell(AgentLink.READER_GONE, 1);
        }
        link.remove(id);
        writers.forEach(StreamWriter::end);
        finish();
    }

    // ---- from the guest, on the device's thread

    void printed(int stream, byte[] bytes, int start, int length) {
        synchronized (this) {
            owed[stream] += length;
        }
        writers.get(stream).offer(bytes, start, length);
    }

    synchronized void consumed(long bytes) {
        if (bytes > consumed && bytes <= sent) {
            consumed = bytes;
            notifyAll();
        }
    }

    void ended(int status) {
        finish();
        writers.forEach(StreamWriter::end);
        if (end.complete(status)) {
            whenEnded.run();
        }
    }

    // ---- saved and restored

    synchronized AgentSessionState state() {
        Integer status = end.isDone() ? end.join() : null;
        return new AgentSessionState(id, sent, consumed, owed[0], owed[1], alone, status);
    }

    /** What it printed before was for others; {@link #resume} gives it the room for that. */
    synchronized void restore(AgentSessionState state) {
        if (state.consumed() < 0 || state.sent() < state.consumed()) {
            throw new IllegalArgumentException("a program that has read what nobody sent");
        }
        sent = state.sent();
        consumed = state.consumed();
        alone = state.alone();
        owed[0] = Math.clamp(state.output(), 0, OUTPUT_WINDOW);
        owed[1] = Math.clamp(state.errors(), 0, OUTPUT_WINDOW);
        Integer status = state.status();
        if (status != null) {
            ended(status & 0xff);
        }
    }

    /** After a restore, once the guest runs. */
    void resume() {
        for (int stream = 0; stream < owed.length; stream++) {
            int bytes;
            synchronized (this) {
                bytes = (int) owed[stream];
            }
            grant(stream, bytes);
        }
    }

    void agentGone() {
        finish();
    }

    private synchronized void finish() {
        over = true;
        notifyAll();
    }
}
