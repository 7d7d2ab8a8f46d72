package io.queztl.runner.console;

import io.queztl.machine.state.Snapshottable;
import java.io.OutputStream;
import java.util.ArrayDeque;
import java.util.OptionalInt;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The host's end of the guest's second serial port. Queztl's own init reports there, one line each:
 * that it waits for its devices ({@code waits}), that it listens to the {@link InitChannel} ({@code
 * hears}), that the command is about to start ({@code ready}), an out-of-memory kill ({@code oom}),
 * the lines of {@link GuestEndpoints}, and the command's exit status ({@code status=N}). For a
 * detached VM, the agent adds whether the command could be executed: {@code started}, or {@code
 * failed=N REASON}. The command's output goes to the first port, so it cannot be mistaken for a
 * status.
 */
public final class StatusPort extends OutputStream implements Snapshottable<StatusPortState> {
    private static final Pattern STATUS = Pattern.compile("status=([0-9]{1,3})(?![0-9])");

    private static final String FAILED = "failed=";

    /** The guest may send lines of any length; the rest of a longer line is ignored. */
    private static final int LIMIT = 1024;

    private final StringBuilder line = new StringBuilder();
    private final Event ready = new Event("ready");
    private final Event listening = new Event("hears");
    private final Event prepared = new Event("prepared");
    private final Event ended = new Event("status=");
    private final Event started = new Event("started");
    private final Event waiting = new Event("waits");
    private final Event sending = new Event("sending");
    private final Queue<CompletableFuture<Boolean>> configuring = new ArrayDeque<>();
    private @Nullable String failure;
    private OptionalInt status = OptionalInt.empty();
    private boolean outOfMemory;
    private boolean newKill;
    private boolean asked;
    private @Nullable Runnable answer;
    private Runnable onKill = () -> {};

    /** An event that the guest reports once, and its callbacks; guarded by the port. */
    private static final class Event {
        private final String text;
        private boolean seen;
        private Runnable action = () -> {};

        Event(String text) {
            this.text = text;
        }

        /** Returns the callbacks that have become due since the last call. */
        Runnable due() {
            Runnable due = seen ? action : () -> {};
            action = seen ? () -> {} : action;
            return due;
        }
    }

    @Override
    public void write(int b) {
        write(new byte[] {(byte) b}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int start, int length) {
        receive(bytes, start, length).run();
    }

    /** Parses the bytes and returns the callbacks that are due, to be run without the lock. */
    private synchronized Runnable receive(byte[] bytes, int start, int length) {
        for (int i = start; i < start + length; i++) {
            if (bytes[i] == '\n') {
                parse(line.toString());
                line.setLength(0);
            } else if (line.length() < LIMIT) {
                line.append((char) (bytes[i] & 0xff));
            }
        }
        Runnable early = waiting.due();
        Runnable first = listening.due();
        Runnable second = ready.due();
        Runnable question = asked && answer != null ? answer : () -> {};
        asked &= answer == null;
        Runnable third = prepared.due();
        Runnable fourth = started.due();
        Runnable unsent = sending.due();
        Runnable kill = newKill ? onKill : () -> {};
        outOfMemory |= newKill;
        newKill = false;
        Runnable last = ended.due();
        return () -> {
            early.run();
            first.run();
            second.run();
            question.run();
            third.run();
            fourth.run();
            unsent.run();
            kill.run();
            last.run();
        };
    }

    private void parse(String text) {
        if (text.startsWith(FAILED)) {
            // The reason may contain any of the other keywords.
            failure = started.seen ? failure : text.substring(FAILED.length());
            started.seen = true;
            return;
        }
        started.seen |= text.contains(started.text);
        ready.seen |= text.contains(ready.text);
        listening.seen |= text.contains(listening.text);
        prepared.seen |= text.contains(prepared.text);
        waiting.seen |= text.strip().equals(waiting.text);
        sending.seen |= text.strip().equals(sending.text);
        asked |= text.strip().equals("asks");
        if (text.startsWith("configured")
                && configuring.poll() instanceof CompletableFuture<Boolean> next) {
            next.complete(text.strip().equals("configured"));
        }
        newKill |= text.strip().equals("oom");
        Matcher m = STATUS.matcher(text);
        if (status.isEmpty() && m.find()) {
            status = OptionalInt.of(Integer.parseInt(m.group(1)) & 0xff);
            ended.seen = true;
        }
    }

    /** Whether the guest's init has found no devices, and waits for a line that announces them. */
    public synchronized boolean isWaiting() {
        return waiting.seen;
    }

    /** For a guest that was saved while it was waiting. */
    public synchronized void markWaiting() {
        waiting.seen = true;
    }

    /** Runs {@code action} once the guest {@link #isWaiting}: now, or on the port's thread. */
    public void whenWaiting(Runnable action) {
        when(waiting, action);
    }

    /** Whether the guest's init listens to the {@link InitChannel}. */
    public synchronized boolean isListening() {
        return listening.seen;
    }

    /** Runs {@code action} once the guest listens: now, or on the port's thread. */
    public void whenListening(Runnable action) {
        when(listening, action);
    }

    /** Runs {@code action} whenever the guest asks for its endpoints, as it does at each boot. */
    void whenAsking(Runnable action) {
        synchronized (this) {
            answer = action;
        }
        receive(new byte[0], 0, 0).run();
    }

    /** Returns whether the guest will have applied the settings that are sent next. */
    synchronized Future<Boolean> expectConfigured() {
        CompletableFuture<Boolean> result = new CompletableFuture<>();
        configuring.add(result);
        return result;
    }

    /** Runs {@code action} once the guest's command starts: now, or on the port's thread. */
    void whenReady(Runnable action) {
        when(ready, action);
    }

    /**
     * Runs {@code action} once a deferred entrypoint's setup is done: now, or on the port's thread.
     */
    public void whenPrepared(Runnable action) {
        when(prepared, action);
    }

    /**
     * Runs {@code action} once the command has started or failed to: now, or on the port's thread.
     */
    public void whenStarted(Runnable action) {
        when(started, action);
    }

    /** Runs {@code action} once the command has ended while its TCP sockets still hold data. */
    public void whenSending(Runnable action) {
        when(sending, action);
    }

    /** Why the command could not start: {@code STATUS REASON}, one character per byte; or null. */
    public synchronized @Nullable String failure() {
        return failure;
    }

    /** Runs {@code action} once the command's status is known: now, or on the port's thread. */
    public void whenEnded(Runnable action) {
        when(ended, action);
    }

    private void when(Event event, Runnable action) {
        synchronized (this) {
            if (!event.seen) {
                Runnable before = event.action;
                event.action =
                        () -> {
                            before.run();
                            action.run();
                        };
                return;
            }
        }
        action.run();
    }

    /** The command's status, 0 to 255, if one has arrived. */
    public synchronized OptionalInt status() {
        return status;
    }

    /** Sets what runs, on the port's thread, for each report of a kill for lack of memory. */
    public synchronized void onOutOfMemory(Runnable action) {
        onKill = action;
    }

    /** Reports a kill for lack of memory, as the guest would. */
    public void reportOutOfMemory() {
        synchronized (this) {
            newKill = true;
        }
        receive(new byte[0], 0, 0).run();
    }

    /** Whether a process of the command was killed for lack of memory. */
    public synchronized boolean isOutOfMemory() {
        return outOfMemory;
    }

    @Override
    public synchronized StatusPortState state() {
        return new StatusPortState(
                ready.seen,
                listening.seen,
                status.isPresent() ? (Integer) status.getAsInt() : null,
                line.toString());
    }

    /** Callbacks for events that the guest has already reported run at once. */
    @Override
    public void restore(StatusPortState state) {
        synchronized (this) {
            ready.seen = state.ready();
            listening.seen = state.hears();
            Integer saved = state.status();
            status = saved == null ? OptionalInt.empty() : OptionalInt.of(saved & 0xff);
            ended.seen = saved != null;
            line.setLength(0);
            line.append(state.line(), 0, Math.min(LIMIT, state.line().length()));
        }
        receive(new byte[0], 0, 0).run();
    }
}
