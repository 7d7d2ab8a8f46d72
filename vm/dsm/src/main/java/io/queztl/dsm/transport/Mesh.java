package io.queztl.dsm.transport;

import io.queztl.machine.time.VmClock;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.lang.foreign.MemorySegment;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One node's connections to all others, each with a thread that reads it and one that writes its
 * backlog. Every frame has its sender's time, and the receiver's clock advances to that before the
 * frame is handled. So whatever a vCPU learns from another node, its own time is not earlier.
 *
 * <p>The first failure is final: the listener is called once, and the owner closes the mesh.
 */
public final class Mesh implements AutoCloseable {
    /** Handles frames on the thread that reads them; it must not block on other nodes. */
    @FunctionalInterface
    public interface Receiver {
        /** Handles one frame; an exception ends the VM. */
        void receive(int from, Frame frame);
    }

    /** Seconds without a frame after which a node counts as lost, and the same at its start. */
    private static final int SILENCE = 15, START = 300;

    private final int self;
    private final List<String> names;
    private final Map<Integer, Wire> wires;
    private final @Nullable Outbox[] outboxes;
    private final AtomicIntegerArray secondsLeft;
    private final VmClock clock;
    private final Map<FrameType, Receiver> receivers = new EnumMap<>(FrameType.class);
    private final List<Consumer<String>> listeners = new ArrayList<>(); // guarded by itself
    private volatile @Nullable String failure;
    private long jitterNanos;
    private volatile boolean closed;

    /**
     * Takes over the connections.
     *
     * @param names of all nodes, for messages
     * @param wires by node; none for this one
     */
    public Mesh(int self, List<String> names, Map<Integer, Wire> wires, VmClock clock) {
        this.self = self;
        this.names = List.copyOf(names);
        this.wires = Map.copyOf(wires);
        this.clock = clock;
        clock.followOthers();
        outboxes = new Outbox[names.size()];
        secondsLeft = new AtomicIntegerArray(names.size());
        wires.forEach((node, wire) -> {
            outboxes[node] = new Outbox(wire.out(), clock);
            secondsLeft.set(node, START);
        });
        receivers.put(FrameType.HEARTBEAT, (_, _) -> {});
        receivers.put(
                FrameType.FAILURE,
                (_, frame) ->
                        fail(
                                new String(frame.payload(), StandardCharsets.UTF_8)
                                        .replaceAll("\\p{Cc}", "?")));
    }

    /** Returns the number of this node. */
    public int self() {
        return self;
    }

    /** Returns the number of nodes. */
    public int nodes() {
        return names.size();
    }

    /** Returns the name of this node. */
    public String name() {
        return names.get(self);
    }

    /** Sets the receiver of a type of frame; before {@link #start}. */
    public void on(FrameType type, Receiver receiver) {
        receivers.put(type, receiver);
    }

    /** For tests: delays one frame in four by up to this time, which reorders the connections. */
    public void jitter(long nanos) {
        jitterNanos = nanos;
    }

    /**
     * Calls a listener with the reason once a node is lost or the mesh is closed. One thread calls
     * all listeners, the last one first, so the VM has its outcome before the waits of its vCPUs
     * fail.
     */
    public void onEnd(Consumer<String> listener) {
        String reason;
        synchronized (listeners) {
            reason = failure;
            listeners.addFirst(listener);
        }
        if (reason != null) {
            listener.accept(reason);
        }
    }

    private void end(String reason) {
        List<Consumer<String>> all;
        synchronized (listeners) {
            if (failure != null) {
                return;
            }
            failure = reason;
            all = List.copyOf(listeners);
        }
        all.forEach(listener -> listener.accept(reason));
    }

    /** Starts the threads. */
    public void start() {
        wires.forEach((node, wire) -> {
            spawn("queztl-node-" + node, node, () -> read(node, wire));
            spawn("queztl-node-%d-out".formatted(node), node, () -> outbox(node).run());
        });
        spawn("queztl-nodes", self, this::watch);
    }

    private interface Task {
        void run() throws IOException, InterruptedException;
    }

    private void spawn(String name, int node, Task task) {
        Thread.ofPlatform()
                .daemon()
                .name(name)
                .start(() -> {
                    try {
                        task.run();
                    } catch (IOException | InterruptedException | RuntimeException e) {
                        lose(node, e);
                    }
                });
    }

    private void read(int node, Wire wire) throws IOException {
        Outbox outbox = outbox(node);
        Frame frame = new Frame(wire.in());
        SplittableRandom random = new SplittableRandom(self * (long) Integer.SIZE + node);
        while (!closed) {
            outbox.noteReceived(frame.next(), frame.received());
            secondsLeft.lazySet(node, SILENCE);
            if (jitterNanos > 0 && random.nextInt(4) == 0) {
                LockSupport.parkNanos(random.nextLong(jitterNanos));
            }
            clock.advanceTo(frame.time());
            Receiver receiver = receivers.get(frame.type());
            if (receiver == null) {
                throw new IOException("it has sent an unexpected frame of type " + frame.type());
            }
            receiver.receive(node, frame);
            outbox.acknowledge();
        }
    }

    /**
     * Counts seconds instead of reading a clock, so that a stall of this host is no peer's timeout.
     */
    private void watch() throws InterruptedException {
        while (failure == null) {
            TimeUnit.SECONDS.sleep(1);
            for (int node : wires.keySet()) {
                if (secondsLeft.decrementAndGet(node) < 0) {
                    lose(node, new IOException("it does not answer"));
                }
            }
        }
    }

    private void lose(int node, Exception e) {
        fail(
                "node '%s' has failed: %s"
                        .formatted(
                                names.get(node),
                                Objects.requireNonNullElse(e.getMessage(), e.toString())));
    }

    /** Ends the VM on all nodes; the first node reports the reason. */
    public void fail(String reason) {
        if (self != 0 && failure == null) {
            byte[] text = reason.getBytes(StandardCharsets.UTF_8);
            outbox(0)
                    .append(
                            FrameType.FAILURE,
                            0,
                            0,
                            MemorySegment.ofArray(text),
                            0,
                            Math.min(text.length, FrameLayout.MAX_PAYLOAD));
            try {
                outbox(0).flush();
            } catch (IOException e) {
                // The first node is the one that has failed.
            }
        }
        end(reason);
    }

    private Outbox outbox(int node) {
        Outbox outbox = node >= 0 && node < outboxes.length ? outboxes[node] : null;
        if (outbox == null) {
            throw new IllegalStateException("there is no connection to node " + node);
        }
        return outbox;
    }

    /** Queues a frame behind all earlier ones to that node; {@link #flush} must follow. */
    public void append(
            int node,
            FrameType type,
            int number,
            long word,
            MemorySegment source,
            long offset,
            int length) {
        outbox(node).append(type, number, word, source, offset, length);
    }

    /** Has the frames to a node sent. It does not block, but the caller should hold no lock. */
    public void flush(int node) {
        try {
            outbox(node).flush();
        } catch (IOException e) {
            lose(node, e);
        }
    }

    /** Sends a frame; it does not block. */
    public void send(int node, FrameType type, int number, long word, MemorySegment payload) {
        append(node, type, number, word, payload, 0, (int) payload.byteSize());
        flush(node);
    }

    /** Flushes, and waits while much is queued for a node. */
    public void awaitRoom(int node) throws InterruptedIOException {
        flush(node);
        try {
            outbox(node).awaitRoom();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException();
        }
    }

    @Override
    public void close() {
        closed = true;
        end("the VM has ended");
        wires.forEach((node, wire) -> {
            outbox(node).close();
            try {
                wire.connection().close();
            } catch (IOException e) {
                // It is closed anyway.
            }
        });
    }
}
