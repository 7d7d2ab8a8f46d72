package io.queztl.runner.agent;

import io.queztl.api.control.ExecFrames;
import io.queztl.linux.Terminal;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * A program that runs in the guest, and its streams. Both directions have a window: its output is
 * held back in the guest while the host's streams block, and its input is sent only a window ahead
 * of what it has read.
 */
public final class AgentSession implements AutoCloseable {
    /** How many bytes a program may print ahead of what the host has written. */
    static final int OUTPUT_WINDOW = 256 << 10;

    /** How many bytes may be in transit to a program. */
    public static final int INPUT_WINDOW = 1 << 20;

    private static final int SIGTERM = 15;
    private static final int SIGKILL = 9;
    private static final int KILL_MILLIS = 3000;
    private static final int GRANT_BYTES = 32 << 10;

    private final AgentChannel link;
    private final int id;
    private final List<StreamWriter> writers;
    private final CompletableFuture<Integer> end = new CompletableFuture<>();
    private final Runnable whenEnded;
    private volatile boolean lost;
    // guarded by this
    private long sent;
    private long consumed;
    private boolean finished;
    private boolean detached;

    /** From {@link #reboot} until {@link #rebooted}. */
    private boolean rebooting;

    /** The name under which a client resumes the program after a migration; null for none. */
    private @Nullable String name;

    // What has entered the port, and so is in a saved state.
    private boolean started = true;
    private long queuedInput;
    private boolean inputEnded;

    /** Whether the last saved state had the program. */
    private boolean saved;

    /** From a restore until {@link #resume}. */
    private @Nullable AgentSessionState restored;

    /** Per stream: the bytes received, minus the window credit returned for them. */
    private final long[] owed = new long[2];

    /** Per stream: the written bytes whose credit is not returned yet. */
    private final int[] credit = new int[2];

    /**
     * @param whenEnded run on the device's thread, so it must not block
     */
    AgentSession(
            AgentChannel link, int id, OutputStream out, OutputStream err, Runnable whenEnded) {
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
                    @Override
                    public void written(int bytes) {
                        int granted = grant(which, bytes);
                        if (granted > 0) {
                            sendQuietly(AgentChannel.ROOM, which, granted);
                        }
                    }

                    @Override
                    public void failed() {
                        sendQuietly(AgentChannel.READER_GONE, which);
                    }
                });
    }

    /** Returns the credit that is due now that more bytes are written. */
    private synchronized int grant(int stream, int bytes) {
        credit[stream] += bytes;
        int due = credit[stream] >= GRANT_BYTES ? credit[stream] : 0;
        credit[stream] -= due;
        return due;
    }

    /** Prepares a session whose program is yet to be started. */
    synchronized void starting(@Nullable String resumeName) {
        name = resumeName;
        started = false;
    }

    /** Called when the first byte of a frame to the program enters the port's state. */
    synchronized void queued(int kind, ByteBuffer payload) {
        switch (kind) {
            case AgentChannel.START -> started = true;
            case AgentChannel.INPUT -> queuedInput += payload.remaining();
            case AgentChannel.END_OF_INPUT -> inputEnded = true;
            case AgentChannel.ROOM -> owed[payload.getInt()] -= payload.getInt();
            default -> {}
        }
    }

    private void sendQuietly(int kind, int... numbers) {
        try {
            link.send(id, kind, numbers);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    // ---- to the program

    /** Sends input to the program; blocks while it does not read. */
    public void input(byte[] bytes, int length) throws InterruptedException {
        int done = 0;
        while (done < length) {
            int n;
            synchronized (this) {
                while (!finished && !rebooting && sent - consumed >= INPUT_WINDOW) {
                    wait();
                }
                if (finished || rebooting) {
                    return;
                }
                long room = INPUT_WINDOW - (sent - consumed);
                n = (int) Math.min(Math.min(length - done, room), AgentChannel.MAX_FRAME);
                sent += n;
            }
            link.send(id, AgentChannel.INPUT, bytes, done, n);
            done += n;
        }
    }

    /** Closes the program's standard input. */
    public void endInput() throws InterruptedException {
        link.send(id, AgentChannel.END_OF_INPUT);
    }

    /** How much of its input the program has read. */
    public synchronized long consumed() {
        return consumed;
    }

    /**
     * Waits until the program has read more than {@code bytes}, or has ended.
     *
     * @return false once it has ended
     */
    public synchronized boolean awaitConsumed(long bytes, long millis) throws InterruptedException {
        if (!finished && consumed <= bytes) {
            wait(millis);
        }
        return !finished;
    }

    /** Closes the reading end of its standard output (0) or error (1); its next write fails. */
    public void readerGone(int stream) throws InterruptedException {
        link.send(id, AgentChannel.READER_GONE, stream);
    }

    /** Resizes the program's terminal. */
    public void resize(Terminal.Size size) throws InterruptedException {
        link.send(id, AgentChannel.RESIZE, size.rows() & 0xffff | size.columns() << 16);
    }

    /** Sends a signal, by its Linux number, to the program but not to its children. */
    public void signal(int number) throws InterruptedException {
        link.send(id, AgentChannel.SIGNAL, number, 0);
    }

    /** Sends SIGTERM and then SIGKILL, and waits briefly for the program's exit after each. */
    public void kill() throws InterruptedException {
        for (int signal : new int[] {SIGTERM, SIGKILL}) {
            link.send(id, AgentChannel.SIGNAL, signal);
            if (await(KILL_MILLIS).isPresent()) {
                return;
            }
        }
    }

    /**
     * Detaches the program: it keeps running in restored VMs, too. Its output is still consumed.
     */
    public synchronized void detach() {
        detached = true;
    }

    // ---- exit

    /**
     * Waits until the program has exited and all its output is written.
     *
     * @return its exit status; empty on timeout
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

    /** Whether the program has exited, its agent is gone, or the session is closed. */
    public synchronized boolean isFinished() {
        return finished;
    }

    /** Whether its agent was replaced before it reported the exit. */
    boolean isLost() {
        return lost;
    }

    /** Its exit status, if it has exited. */
    public OptionalInt status() {
        return end.isDone() ? OptionalInt.of(end.join()) : OptionalInt.empty();
    }

    /** Why its standard output (0) or error (1) could not be written; null if it could. */
    public @Nullable IOException failure(int stream) {
        return writers.get(stream).failure();
    }

    /** Writes the received output of a program that will never report an exit. */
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

    /** Ends the session but not the program; further output is dropped. */
    @Override
    public void close() {
        if (!end.isDone()) {
            sendQuietly(AgentChannel.READER_GONE, 0);
            sendQuietly(AgentChannel.READER_GONE, 1);
        }
        link.remove(id);
        writers.forEach(StreamWriter::end);
        finish();
    }

    // ---- from the guest, on the device's thread

    void received(int stream, byte[] bytes, int start, int length) {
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

    /** Returns null for a program that the guest has not been asked to start. */
    synchronized @Nullable AgentSessionState state() {
        saved = started;
        if (!started) {
            return null;
        }
        Integer status = end.isDone() ? end.join() : null;
        AgentSessionState.Client client =
                name == null
                        ? null
                        : new AgentSessionState.Client(
                                name,
                                inputEnded,
                                writers.get(0).unwritten(),
                                writers.get(1).unwritten());
        return new AgentSessionState(
                id, queuedInput, consumed, owed[0], owed[1], detached, status, client);
    }

    /** After the VM has migrated away: whether the program exists at the target. */
    public synchronized boolean hasMigrated() {
        return saved;
    }

    /** Returns the payload of {@link ExecFrames#RESUMED}. */
    public synchronized ByteBuffer inputPosition() {
        return ByteBuffer.allocate(Long.BYTES + 1).putLong(sent).put((byte) (inputEnded ? 1 : 0));
    }

    /** Waits until the received output is written; returns false on timeout. */
    boolean drain(long millis) throws InterruptedException {
        return writers.get(0).awaitIdle(millis) && writers.get(1).awaitIdle(millis);
    }

    /**
     * Earlier output went to another process; {@link #resume} returns the window credit for it.
     *
     * @param migrated the state may be a rehearsal, so it has no effect before {@link #arrive}
     */
    synchronized void restore(AgentSessionState state, boolean migrated) {
        if (state.consumed() < 0 || state.sent() < state.consumed()) {
            throw new IllegalArgumentException("a program has read more input than it was sent");
        }
        sent = state.sent();
        queuedInput = sent;
        restored = state;
        consumed = state.consumed();
        detached = state.alone();
        owed[0] = Math.clamp(state.output(), 0, OUTPUT_WINDOW);
        owed[1] = Math.clamp(state.errors(), 0, OUTPUT_WINDOW);
        if (!migrated && state.status() instanceof Integer status) {
            ended(status & 0xff);
        }
    }

    /** Applies the final state of a migration, before the guest runs. */
    synchronized void arrive() {
        if (restored == null) {
            return;
        }
        if (restored.client() instanceof AgentSessionState.Client client) {
            name = client.session();
            inputEnded = client.inputEnded();
            writers.get(0).continueAt(client.output());
            writers.get(1).continueAt(client.errors());
        }
        if (restored.status() instanceof Integer status) {
            ended(status & 0xff);
        }
    }

    /** Called after a restore, once the guest runs. */
    void resume() {
        AgentSessionState state;
        AgentSessionState.Client client;
        synchronized (this) {
            state = restored;
            client = state == null || name == null ? null : state.client();
            restored = null;
        }
        if (state != null) {
            // The credit for output that has migrated with the program is returned when it is
            // written.
            long output = state.output() - (client == null ? 0 : client.output().bytes().size());
            long errors = state.errors() - (client == null ? 0 : client.errors().bytes().size());
            sendQuietly(AgentChannel.ROOM, 0, Math.clamp(output, 0, OUTPUT_WINDOW));
            sendQuietly(AgentChannel.ROOM, 1, Math.clamp(errors, 0, OUTPUT_WINDOW));
        }
    }

    // ---- across a reboot

    /**
     * Keeps the session for the same program in the guest's next boot, where both windows are
     * empty. Its frames are dropped until {@link #rebooted}.
     *
     * @return how much input the program has read
     */
    synchronized long reboot() {
        long read = consumed;
        rebooting = true;
        sent = 0;
        consumed = 0;
        queuedInput = 0;
        inputEnded = false;
        for (int stream = 0; stream < owed.length; stream++) {
            credit[stream] = -writers.get(stream).carryOver();
            owed[stream] = 0;
        }
        notifyAll();
        return read;
    }

    synchronized boolean isRebooting() {
        return rebooting;
    }

    /**
     * The new agent has the program.
     *
     * @throws InterruptedException if another reboot has interrupted this thread
     */
    void rebooted() throws InterruptedException {
        synchronized (this) {
            if (Thread.interrupted()) {
                throw new InterruptedException();
            }
            rebooting = false;
        }
        for (int stream = 0; stream < writers.size(); stream++) {
            if (failure(stream) != null) {
                readerGone(stream);
            }
        }
    }

    synchronized void agentGone() {
        if (!rebooting) {
            lost = !end.isDone();
            finish();
        }
    }

    private synchronized void finish() {
        finished = true;
        notifyAll();
    }
}
