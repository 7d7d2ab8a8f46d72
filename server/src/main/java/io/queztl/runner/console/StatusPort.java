package io.queztl.runner.console;

import io.queztl.machine.state.Snapshottable;
import java.io.OutputStream;
import java.util.OptionalInt;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The far end of the guest's second serial port. In lines of their own, our guests' inits say there
 * that they listen to {@link InitChannel} ({@code hears}), that the command starts ({@code ready}),
 * that the kernel had to kill for want of memory ({@code oom}), and how the command ended ({@code
 * status=N}). For a VM in the background the agent adds whether the command could be executed:
 * {@code started}, or {@code failed=N REASON}. What the command prints goes to the first port, so
 * it cannot be taken for a status.
 */
public final class StatusPort extends OutputStream implements Snapshottable<StatusPortState> {
    private static final Pattern STATUS = Pattern.compile("status=([0-9]{1,3})(?![0-9])");

    private static final String FAILED = "failed=";

    /** The guest may send lines of any length; this much of one is looked at. */
    private static final int LIMIT = 1024;

    private final StringBuilder line = new StringBuilder();
    private final Word ready = new Word("ready");
    private final Word hears = new Word("hears");
    private final Word prepared = new Word("prepared");
    private final Word ended = new Word("status=");
    private final Word started = new Word("started");
    private @Nullable String failure;
    private OptionalInt status = OptionalInt.empty();
    private boolean outOfMemory;

    /** What the guest says once, and what is to be done then; guarded by the port. */
    private static final class Word {
        private final String text;
        private boolean said;
        private Runnable action = () -> {};

        Word(String text) {
            this.text = text;
        }

        /** The action, if it has become due since the last time. */
        Runnable due() {
            Runnable due = said ? action : () -> {};
            action = said ? () -> {} : action;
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

    /** What somebody is to be told of. */
    private synchronized Runnable receive(byte[] bytes, int start, int length) {
        for (int i = start; i < start + length; i++) {
            if (bytes[i] == '\n') {
                understand(line.toString());
                line.setLength(0);
            } else if (line.length() < LIMIT) {
                line.append((char) (bytes[i] & 0xff));
            }
        }
        Runnable first = hears.due();
        Runnable second = ready.due();
        Runnable third = prepared.due();
        Runnable fourth = started.due();
        Runnable last = ended.due();
        return () -> {
            first.run();
            second.run();
            third.run();
            fourth.run();
            last.run();
        };
    }

    private void understand(String text) {
        if (text.startsWith(FAILED)) {
            // The reason may have any of the other words in it.
            failure = started.said ? failure : text.substring(FAILED.length());
            started.said = true;
            return;
        }
        started.said |= text.contains(started.text);
        ready.said |= text.contains(ready.text);
        hears.said |= text.contains(hears.text);
        prepared.said |= text.contains(prepared.text);
        outOfMemory |= text.strip().equals("oom");
        Matcher m = STATUS.matcher(text);
        if (status.isEmpty() && m.find()) {
            status = OptionalInt.of(Integer.parseInt(m.group(1)) & 0xff);
            ended.said = true;
        }
    }

    /** Whether the guest listens to orders. */
    synchronized boolean isListening() {
        return hears.said;
    }

    /** Runs {@code action} once the guest listens: now, or on the port's thread. */
    public void whenListening(Runnable action) {
        when(hears, action);
    }

    /** Runs {@code action} once the guest's command starts: now, or on the port's thread. */
    void whenReady(Runnable action) {
        when(ready, action);
    }

    /**
     * Runs {@code action} once a {@code DeferredEntrypoint} begins: now, or on the port's thread.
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

    /**
     * Why the command could not start: {@code STATUS REASON}, a character for each byte; or null.
     */
    public synchronized @Nullable String failure() {
        return failure;
    }

    /** Runs {@code action} once the command's status is known: now, or on the port's thread. */
    public void whenEnded(Runnable action) {
        when(ended, action);
    }

    private void when(Word word, Runnable action) {
        synchronized (this) {
            if (!word.said) {
                Runnable before = word.action;
                word.action =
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

    /** Whether the command ended for want of memory; said just before its status. */
    public synchronized boolean isOutOfMemory() {
        return outOfMemory;
    }

    @Override
    public synchronized StatusPortState state() {
        return new StatusPortState(
                ready.said,
                hears.said,
                status.isPresent() ? (Integer) status.getAsInt() : null,
                line.toString());
    }

    /** Whoever waits for what the guest has said already is told at once. */
    @Override
    public void restore(StatusPortState state) {
        synchronized (this) {
            ready.said = state.ready();
            hears.said = state.hears();
            Integer told = state.status();
            status = told == null ? OptionalInt.empty() : OptionalInt.of(told & 0xff);
            ended.said = told != null;
            line.setLength(0);
            line.append(state.line(), 0, Math.min(LIMIT, state.line().length()));
        }
        receive(new byte[0], 0, 0).run();
    }
}
