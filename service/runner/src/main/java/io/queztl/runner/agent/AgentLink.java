package io.queztl.runner.agent;

import io.queztl.devices.virtio.console.ConsolePort;
import io.queztl.devices.virtio.console.PortOutput;
import io.queztl.machine.state.Bytes;
import io.queztl.machine.state.Snapshottable;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * The port to the guest's agent, which multiplexes the frames of many programs in both directions
 * ({@code docs/inside/agent.md}). Input from the guest is always accepted at once; the excess is
 * dropped if a program prints more than its window allows or the agent breaks the protocol.
 *
 * <p>{@link #write} and {@link #guestOpened} run on the device's thread, which must not block;
 * {@link #send} blocks for the guest, and runs on any other thread.
 */
final class AgentLink implements AgentChannel, PortOutput, Snapshottable<AgentLinkState> {
    /** From the host, like the kinds in {@link AgentChannel}. */
    private static final int RESTORED = 10;

    private static final int FREEZE = 11;

    // From the guest.
    private static final int OUTPUT = 2;
    private static final int ERRORS = 3;
    private static final int CONSUMED = 4;
    private static final int ENDED = 5;
    private static final int FREEZE_DONE = 6;

    /**
     * The program that runs before the VM's own command, under an agent that runs nothing else. For
     * that agent it is number 0, too.
     */
    static final int EARLY = -1;

    private static final int HEADER = 8;
    private static final byte[] HELLO = "queztl agent 2\n\0".getBytes(StandardCharsets.US_ASCII);
    private static final long ROOM_MILLIS = 1000;
    private static final int ENTROPY_BYTES = 64;

    private final ConsolePort port;
    private final Map<Integer, AgentSession> sessions = new ConcurrentHashMap<>();
    private final Object sending = new Object();

    /**
     * Held while bytes move from {@link #rest} to the port, so that a snapshot has them in exactly
     * one place.
     */
    private final Object step = new Object();

    /** An agent that serves all programs has connected. */
    private volatile boolean known;

    /** The current or next agent serves only {@link #EARLY}. */
    private volatile boolean early;

    private volatile boolean greeted;
    private volatile int generation;

    /** The agent has not yet been notified that it was restored. */
    private volatile boolean restored;

    /** The state of the container's freezer that is still to be sent; -1 for none. */
    private final AtomicInteger freezer = new AtomicInteger(-1);

    private volatile CompletableFuture<Boolean> frozenAnswer = new CompletableFuture<>();

    /**
     * The states are those of a migration: it is the same machine, whose clock has kept running.
     */
    private volatile boolean migrated;

    /** The unsent rest of a frame that did not fit into the port. */
    private byte[] rest = new byte[0]; // guarded by step

    /** Nothing enters the port, so that its state and this link's state fit together. */
    private boolean frozen; // guarded by step

    // The device's thread only.
    private final byte[] header = new byte[Math.max(HEADER, HELLO.length)];
    private final byte[] small = new byte[12];
    private int headerBytes;
    private int left;
    private int done;

    AgentLink(ConsolePort port) {
        this.port = port;
    }

    /** Whether an agent that serves all programs is connected. */
    boolean greeted() {
        return known && greeted && port.guestOpen();
    }

    /** Whether any agent has connected, including the early one. */
    boolean hasConnected() {
        return greeted;
    }

    /** Declares that the first agent serves only {@link #EARLY}. */
    void expectEarly() {
        synchronized (sending) {
            early = true;
            known = false;
        }
    }

    boolean isEarly() {
        return early;
    }

    /** The early program has ended; the next agent serves all programs. */
    void endEarly() {
        early = false;
        remove(EARLY);
    }

    void add(int id, AgentSession session) {
        sessions.put(id, session);
    }

    @Override
    public void remove(int id) {
        sessions.remove(id);
    }

    /** Whether a program has a session and has not ended. */
    boolean isRunning(int id) {
        AgentSession session = sessions.get(id);
        return session != null && session.status().isEmpty();
    }

    // ---- to the guest

    /** Waits for the first agent. */
    void awaitFirst() throws InterruptedException {
        synchronized (sending) {
            while (!known) {
                sending.wait();
            }
        }
    }

    /** Waits for any agent, including the early one. */
    void awaitAny() throws InterruptedException {
        synchronized (sending) {
            while (!greeted) {
                sending.wait();
            }
        }
    }

    /** After a long pause: the agent is sent the same notification as after a restore. */
    void markRestored() {
        restored = true;
    }

    /**
     * Sends a state of the container's freezer ahead of all later frames, without blocking.
     *
     * @return completes with whether the agent has frozen the container
     */
    CompletableFuture<Boolean> setFreezer(int state) {
        CompletableFuture<Boolean> answer = new CompletableFuture<>();
        frozenAnswer = answer;
        freezer.set(state);
        Thread.ofPlatform().daemon().name("queztl-agent").start(this::sendPending);
        return answer;
    }

    private void sendPending() {
        synchronized (sending) {
            try {
                boolean _ = greeted && resume(generation);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
    }

    @Override
    public boolean send(int id, int kind, byte[] bytes, int start, int length)
            throws InterruptedException {
        synchronized (sending) {
            if (id == EARLY) {
                awaitAny();
            } else {
                awaitFirst();
            }
            int now = generation;
            int number = Math.max(id, 0);
            AgentSession session = sessions.get(id);
            Runnable queued =
                    () -> {
                        if (session != null) {
                            session.queued(
                                    kind,
                                    ByteBuffer.wrap(bytes, start, length)
                                            .order(ByteOrder.LITTLE_ENDIAN));
                        }
                    };
            boolean stale = kind != AgentChannel.START && session != null && session.isRebooting();
            return greeted
                    && !stale
                    && resume(now)
                    && sendAll(frame(number, kind, bytes, start, length), now, queued);
        }
    }

    private static byte[] frame(int id, int kind, byte[] bytes, int start, int length) {
        return ByteBuffer.allocate(HEADER + length)
                .order(ByteOrder.LITTLE_ENDIAN)
                .putInt(id)
                .putInt(length | kind << 24)
                .put(bytes, start, length)
                .array();
    }

    /**
     * After a restore: completes a partly sent frame, then sends the time and fresh entropy before
     * anything else.
     */
    private boolean resume(int now) throws InterruptedException {
        byte[] unsent;
        synchronized (step) {
            unsent = rest;
        }
        if (unsent.length > 0 && !sendAll(unsent, now, () -> {})) {
            return false;
        }
        if (restored) {
            restored = false;
            Instant time = Instant.now();
            byte[] entropy = new byte[ENTROPY_BYTES];
            new SecureRandom().nextBytes(entropy);
            byte[] notice =
                    ByteBuffer.allocate(Long.BYTES + ENTROPY_BYTES)
                            .order(ByteOrder.LITTLE_ENDIAN)
                            .putLong(
                                    TimeUnit.SECONDS.toNanos(time.getEpochSecond())
                                            + time.getNano())
                            .put(entropy)
                            .array();
            if (!sendAll(frame(0, RESTORED, notice, 0, notice.length), now, () -> {})) {
                return false;
            }
        }
        int state = freezer.getAndSet(-1);
        byte[] number = {(byte) state, 0, 0, 0};
        return state < 0 || sendAll(frame(0, FREEZE, number, 0, number.length), now, () -> {});
    }

    @Override
    public boolean send(int id, int kind, int... numbers) throws InterruptedException {
        ByteBuffer b = ByteBuffer.allocate(4 * numbers.length).order(ByteOrder.LITTLE_ENDIAN);
        for (int number : numbers) {
            b.putInt(number);
        }
        return send(id, kind, b.array(), 0, 4 * numbers.length);
    }

    /** Runs {@code queued} in the step that makes the frame part of the saved state. */
    private boolean sendAll(byte[] frame, int now, Runnable queued) throws InterruptedException {
        int sent = 0;
        boolean first = true;
        while (sent < frame.length) {
            if (generation != now || !port.guestOpen()) {
                synchronized (step) {
                    rest = new byte[0];
                }
                return false;
            }
            synchronized (step) {
                while (frozen && generation == now) {
                    step.wait(ROOM_MILLIS);
                }
                if (generation != now) {
                    continue;
                }
                if (first) {
                    queued.run();
                    first = false;
                }
                sent += port.send(frame, sent, frame.length - sent);
                rest =
                        sent == frame.length
                                ? new byte[0]
                                : Arrays.copyOfRange(frame, sent, frame.length);
            }
            if (sent < frame.length) {
                port.awaitRoom(ROOM_MILLIS);
            }
        }
        return true;
    }

    // ---- saved and restored

    @Override
    public AgentLinkState state() {
        List<AgentSessionState> all = new ArrayList<>();
        synchronized (step) {
            for (AgentSession session : new TreeMap<>(sessions).values()) {
                if (session.state() instanceof AgentSessionState state) {
                    all.add(state);
                }
            }
            return new AgentLinkState(
                    greeted,
                    Bytes.of(Arrays.copyOf(header, left > 0 ? HEADER : headerBytes)),
                    left,
                    left > 0 ? done : 0,
                    Bytes.of(Arrays.copyOf(small, left > 0 ? Math.min(done, small.length) : 0)),
                    Bytes.of(rest),
                    List.copyOf(all));
        }
    }

    /** Restores the sessions that are registered; the caller must register the others first. */
    @Override
    public void restore(AgentLinkState state) {
        int bytes = state.header().size();
        boolean within = state.left() > 0;
        if (bytes > header.length
                || within && bytes != HEADER
                || state.left() < 0
                || state.done() < 0
                || state.small().size() != Math.min(state.done(), small.length)
                || state.rest().size() > HEADER + MAX_FRAME) {
            throw new IllegalArgumentException("invalid frame state of the agent's port");
        }
        state.header().buffer().get(header, 0, bytes);
        headerBytes = within ? 0 : bytes;
        left = state.left();
        done = state.done();
        state.small().buffer().get(small, 0, state.small().size());
        for (AgentSessionState each : state.sessions()) {
            AgentSession session = sessions.get(each.id());
            if (session != null) {
                session.restore(each, migrated);
            }
        }
        synchronized (sending) {
            synchronized (step) {
                rest = state.rest().toArray();
            }
            greeted = state.greeted();
            known = greeted;
            restored = greeted && !migrated;
            sending.notifyAll();
        }
    }

    /** Declares that the following restores are those of a migration. */
    void expectMigration() {
        migrated = true;
    }

    /** Applies the final state of a migration, before the guest runs. */
    void arrive() {
        List.copyOf(sessions.values()).forEach(AgentSession::arrive);
    }

    /** Forgets the programs of a rehearsed state. */
    void removeClients() {
        sessions.keySet().removeIf(id -> id > 0);
    }

    /**
     * Waits until the output of the VM's own command is written, and then blocks senders. Returns
     * false on timeout.
     */
    boolean drain(long millis) throws InterruptedException {
        AgentSession command = sessions.get(0);
        boolean drained = command == null || command.drain(millis);
        synchronized (step) {
            frozen = true;
        }
        return drained;
    }

    /**
     * Wakes the senders that {@link #drain} has blocked.
     *
     * @param left the guest has migrated, so their frames are dropped
     */
    void thaw(boolean left) {
        synchronized (step) {
            if (left) {
                greeted = false;
                generation++;
            }
            frozen = false;
            step.notifyAll();
        }
    }

    /** The guest reboots: its agent will send nothing more. */
    void reset() {
        guestOpened();
        known = false;
        synchronized (step) {
            rest = new byte[0];
        }
    }

    /** Called after a restore, once the guest runs. */
    void resume() throws InterruptedException {
        if (greeted) {
            synchronized (sending) {
                resume(generation);
            }
            List.copyOf(sessions.values()).forEach(AgentSession::resume);
        }
    }

    // ---- from the guest

    /** A new agent has opened the port; the previous one will send nothing more. */
    @Override
    public void guestOpened() {
        greeted = false;
        generation++;
        headerBytes = 0;
        left = 0;
        // The session of the VM's own command exists before the first agent does.
        if (known) {
            List.copyOf(sessions.values()).forEach(AgentSession::agentGone);
        }
    }

    @Override
    public int write(byte[] bytes, int start, int length) {
        int at = start;
        int end = start + length;
        while (at < end) {
            if (left > 0) {
                int n = Math.min(left, end - at);
                payload(bytes, at, n);
                at += n;
            } else {
                header[headerBytes++] = bytes[at++];
                if (!greeted) {
                    greet();
                } else if (headerBytes == HEADER) {
                    headerBytes = 0;
                    left = number(header, 4) & 0xff_ffff;
                    done = 0;
                    if (left == 0) {
                        payload(bytes, at, 0);
                    }
                }
            }
        }
        return length;
    }

    /** Skips whatever precedes the agent's greeting. */
    private void greet() {
        while (headerBytes > 0 && !Arrays.equals(header, 0, headerBytes, HELLO, 0, headerBytes)) {
            headerBytes--;
            System.arraycopy(header, 1, header, 0, headerBytes);
        }
        if (headerBytes == HELLO.length) {
            headerBytes = 0;
            // A thread that is still sending to the previous agent notices shortly, and releases
            // the lock.
            synchronized (sending) {
                port.open(this);
                port.send(HELLO, 0, HELLO.length);
                greeted = true;
                known = !early;
                sending.notifyAll();
            }
        }
    }

    private void payload(byte[] bytes, int at, int n) {
        int kind = header[7];
        int id = number(header, 0);
        AgentSession session = sessions.get(early && id == 0 ? EARLY : id);
        left -= n;
        if (kind == FREEZE_DONE && n > 0) {
            frozenAnswer.complete(bytes[at] != 0);
            return;
        }
        if (session == null) {
            return;
        }
        if (kind == OUTPUT || kind == ERRORS) {
            session.received(kind - OUTPUT, bytes, at, n);
            return;
        }
        int copied = Math.min(n, small.length - done);
        System.arraycopy(bytes, at, small, done, copied);
        done += copied;
        if (left == 0 && kind == CONSUMED && done >= 8) {
            session.consumed(number(small, 0) & 0xffff_ffffL | (long) number(small, 4) << 32);
        } else if (left == 0 && kind == ENDED && done == small.length) {
            session.consumed(number(small, 4) & 0xffff_ffffL | (long) number(small, 8) << 32);
            session.ended(number(small, 0) & 0xff);
        }
    }

    private static int number(byte[] bytes, int at) {
        return bytes[at] & 0xff
                | (bytes[at + 1] & 0xff) << 8
                | (bytes[at + 2] & 0xff) << 16
                | bytes[at + 3] << 24;
    }
}
