package io.queztl.devices.virtio.console;

import io.queztl.machine.state.Snapshottable;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * The host's end of qemu-guest-agent ("QEMU Guest Agent Protocol Reference"): commands and replies
 * are JSON, one a line. The replies are untrusted. Any thread may call.
 */
public final class QemuAgent implements Snapshottable<QemuAgent.State> {
    /** The name of the port that the agent looks for. */
    public static final String PORT = "org.qemu.guest_agent.0";

    private static final int MAX_LINE = 256 << 10;
    private static final int MAX_LINES = 8;

    /** Is no part of UTF-8, so each side drops what came before it. */
    private static final char RESET = 0xff;

    private static final String THAW = "guest-fsfreeze-thaw";

    /**
     * An agent at rest.
     *
     * @param frozen whether the guest's file systems may be frozen
     */
    public record State(boolean frozen) {}

    private final ConsolePort port = ConsolePort.named(PORT);
    private final ByteArrayOutputStream line = new ByteArrayOutputStream();
    private final BlockingQueue<String> replies = new ArrayBlockingQueue<>(MAX_LINES);
    private final ReentrantLock turn = new ReentrantLock();
    private volatile boolean frozen;

    /** Opens the host's end. */
    @SuppressWarnings("this-escape") // the port has no device yet
    public QemuAgent() {
        port.open(this::receive);
    }

    /** The port, for its device. */
    public ConsolePort port() {
        return port;
    }

    /** Whether a program of the guest listens. */
    public boolean isRunning() {
        return port.guestOpen();
    }

    private int receive(byte[] bytes, int start, int length) {
        for (int i = start; i < start + length; i++) {
            if (bytes[i] == '\n') {
                while (!replies.offer(line.toString(StandardCharsets.UTF_8))) {
                    String _ = replies.poll();
                }
            }
            if (bytes[i] == '\n' || bytes[i] == (byte) RESET || line.size() == MAX_LINE) {
                line.reset();
            } else {
                line.write(bytes[i]);
            }
        }
        return length;
    }

    private void send(String text) {
        byte[] bytes = text.getBytes(StandardCharsets.ISO_8859_1);
        int _ = port.send(bytes, 0, bytes.length);
    }

    private static String request(String command) {
        return request(command, "{}");
    }

    private static String request(String command, String arguments) {
        String rest = arguments.equals("{}") ? "" : ",\"arguments\":" + arguments;
        return "{\"execute\":\"" + command + "\"" + rest + "}\n";
    }

    /**
     * Runs a command that has no arguments.
     *
     * @return the reply; null if the agent does not run, refuses, or does not answer in time
     */
    public @Nullable String call(String command, Duration limit) throws InterruptedException {
        return call(command, "{}", limit);
    }

    /** Like {@link #call(String, Duration)}, with a JSON object of arguments. */
    public @Nullable String call(String command, String arguments, Duration limit)
            throws InterruptedException {
        long end = System.nanoTime() + limit.toNanos();
        if (!isRunning() || !turn.tryLock(limit.toNanos(), TimeUnit.NANOSECONDS)) {
            return null;
        }
        try {
            // Its echo separates the reply from those that earlier callers have not waited for.
            String mark = Long.toString(end >>> 12);
            send(
                    RESET
                            + "{\"execute\":\"guest-sync-delimited\",\"arguments\":{\"id\":"
                            + mark
                            + "}}\n");
            send(request(command, arguments));
            boolean next = false;
            while (end - System.nanoTime() > 0
                    && replies.poll(end - System.nanoTime(), TimeUnit.NANOSECONDS)
                            instanceof String reply) {
                if (next) {
                    return reply.startsWith("{\"return\"") ? reply : null;
                }
                next = reply.contains(mark);
            }
            return null;
        } finally {
            turn.unlock();
        }
    }

    /** Freezes the guest's file systems. {@link #thaw} must follow, also if this returns false. */
    public boolean freeze(Duration limit) throws InterruptedException {
        frozen = true;
        return call("guest-fsfreeze-freeze", limit) != null;
    }

    /** Does not wait. The agent takes its commands in order, so this also ends a late freeze. */
    public void thaw() {
        send(RESET + request(THAW));
        frozen = false;
    }

    /** Asks the guest to power off; returns false if the agent does not run. Does not wait. */
    public boolean shutDown() {
        if (!isRunning()) {
            return false;
        }
        send(RESET + request("guest-shutdown"));
        return true;
    }

    @Override
    public State state() {
        return new State(frozen);
    }

    /** After the port's device. Nobody else would thaw a guest that was saved during a backup. */
    @Override
    public void restore(State state) {
        frozen = false;
        if (state.frozen()) {
            thaw();
        }
    }
}
