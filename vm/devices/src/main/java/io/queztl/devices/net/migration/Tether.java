package io.queztl.devices.net.migration;

import io.queztl.devices.net.NetworkBackend;
import io.queztl.devices.net.NetworkBackend.Offloads;
import io.queztl.devices.net.user.FlowKey;
import io.queztl.devices.net.user.FlowReader;
import io.queztl.devices.net.user.StackMigration;
import io.queztl.devices.net.user.UserConnectionState;
import io.queztl.devices.net.user.UserNetworkLimits;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * One interface's connection to one anchor, in the process that runs the VM. It knows the flows
 * that the anchor serves, and the sequence numbers with which to reset them if the anchor ends.
 *
 * <pre>
 *   STANDBY ──takeOver──▶ ACTIVE ──freeze──▶ FROZEN ──leave──▶ LEFT
 *                           ▲────────thaw───────┘
 * </pre>
 *
 * <p>Locks: the monitor is held during a delivery, so that a frozen tether's count matches the
 * guest's memory. Callers that hold a virtqueue's lock use only {@link #outgoing}'s.
 */
final class Tether {
    /** Beyond this much for the anchor, packets are dropped. */
    private static final int MAX_QUEUED_BYTES = 32 << 20;

    /** More than any network has. */
    private static final int MAX_FLOWS = 2 * UserNetworkLimits.MOST_CONNECTIONS;

    private static final long RETRY_MILLIS = 50;

    private enum State {
        STANDBY,
        ACTIVE,
        FROZEN,
        LEFT
    }

    /** The interface that a tether belongs to. */
    interface Owner {
        /** Delivers a packet; returns false if the guest has no buffer for it. */
        boolean deliver(ByteBuffer packet);

        /** The anchor has ended, and these connections with it. */
        void ended(Tether tether, List<UserConnectionState> connections);
    }

    final AnchorAddress anchor;
    private final RelayConnection connection;
    private final Owner owner;
    private final Map<FlowKey, Long> flows = new ConcurrentHashMap<>();
    private final FlowReader reader = new FlowReader();
    private final ByteBuffer packet = ByteBuffer.allocateDirect(NetworkBackend.MAX_PACKET_BYTES);
    private final Semaphore buffers = new Semaphore(0);
    private final CountDownLatch disconnected = new CountDownLatch(1);

    // guarded by this
    private State state = State.STANDBY;
    private final AtomicLong received = new AtomicLong();

    // guarded by outgoing
    private final List<RelayFrame> outgoing = new ArrayList<>();
    private int queuedBytes;
    private long sent;
    private long acknowledged;

    Tether(AnchorAddress anchor, RelayConnection connection, Owner owner) {
        this.anchor = anchor;
        this.connection = connection;
        this.owner = owner;
    }

    void start() {
        connection.startWriter(this::nextFrames);
        Thread.ofPlatform().daemon().name("queztl-relay-in").start(this::read);
    }

    // ---- migrations

    /** Makes this process the holder. If the anchor has ended meanwhile, the flows are reset. */
    synchronized void takeOver(AnchoredFlows from, Offloads offloads) {
        flows.putAll(from.flows());
        synchronized (outgoing) {
            received.set(from.received());
            acknowledged = from.received();
            sent = from.sent();
            queue(RelayFrame.offloads(offloads));
            queue(RelayFrame.numbers(RelayFrame.Type.TAKE_OVER, from.received(), sent));
            outgoing.notifyAll();
        }
        state = State.ACTIVE;
        reportIfEnded();
    }

    /** Stops delivering; the interface must be paused. Returns what the next holder needs. */
    synchronized AnchoredFlows freeze() {
        state = State.FROZEN;
        synchronized (outgoing) {
            outgoing.notifyAll();
            return new AnchoredFlows(anchor, received.get(), sent, flows);
        }
    }

    /** The migration has failed. */
    synchronized void thaw() {
        if (state == State.FROZEN) {
            state = State.ACTIVE;
            notifyAll();
            reportIfEnded();
        }
    }

    /** Another process holds the VM. The anchor disconnects when it has this one's last packet. */
    synchronized void leave() {
        state = State.LEFT;
        notifyAll();
    }

    boolean isConnected() {
        return disconnected.getCount() > 0;
    }

    void awaitDisconnected(long millis) throws InterruptedException {
        boolean _ = disconnected.await(millis, TimeUnit.MILLISECONDS);
    }

    /** Disconnects without a reset for the guest. */
    void close() {
        leave();
        connection.close();
        buffers.release();
    }

    // ---- from the guest

    boolean serves(FlowKey flow) {
        return flows.containsKey(flow);
    }

    /** Queues a packet until {@link #flush}. */
    void send(ByteBuffer data) {
        synchronized (outgoing) {
            if (queuedBytes < MAX_QUEUED_BYTES) {
                queue(RelayFrame.packet(data));
                sent++;
            }
        }
    }

    /** Sends a frame that is not numbered. */
    void control(RelayFrame frame) {
        synchronized (outgoing) {
            if (queuedBytes < 2 * MAX_QUEUED_BYTES) {
                queue(frame);
            }
            outgoing.notifyAll();
        }
    }

    private void queue(RelayFrame frame) {
        outgoing.add(frame);
        queuedBytes += frame.cost();
    }

    void flush() {
        synchronized (outgoing) {
            if (hasOutput()) {
                outgoing.notifyAll();
            }
        }
    }

    private boolean hasOutput() {
        return !outgoing.isEmpty() || acknowledged != received.get();
    }

    @SuppressWarnings("WaitNotInLoop") // waking early only costs a heartbeat
    private List<RelayFrame> nextFrames() throws InterruptedException {
        synchronized (outgoing) {
            if (!hasOutput()) {
                outgoing.wait(RelayConnection.HEARTBEAT_MILLIS);
            }
            long count = received.get();
            if (acknowledged != count) {
                acknowledged = count;
                queue(RelayFrame.numbers(RelayFrame.Type.ACKNOWLEDGE, count));
            }
            List<RelayFrame> frames = List.copyOf(outgoing);
            outgoing.clear();
            queuedBytes = 0;
            return frames;
        }
    }

    // ---- from the anchor

    /** The guest has new buffers. */
    void receiverReady() {
        if (buffers.availablePermits() == 0) {
            buffers.release();
        }
    }

    private void read() {
        try (connection) {
            while (true) {
                RelayFrame frame = connection.read();
                while (frame.type != RelayFrame.Type.HEARTBEAT && !process(frame)) {
                    flush();
                    boolean _ = buffers.tryAcquire(RETRY_MILLIS, TimeUnit.MILLISECONDS);
                }
                if (!connection.hasInput()) {
                    flush();
                }
            }
        } catch (IOException | InterruptedException e) {
            // The anchor has ended, or cannot be trusted any more.
        } finally {
            synchronized (this) {
                disconnected.countDown();
                reportIfEnded();
            }
        }
    }

    /** Returns false if the guest has no buffer. */
    private synchronized boolean process(RelayFrame frame)
            throws IOException, InterruptedException {
        while (state == State.FROZEN) {
            wait();
        }
        if (state == State.LEFT) {
            return true;
        }
        if (state == State.STANDBY) {
            throw frame.unexpected();
        }
        switch (frame.type) {
            case PACKET -> {
                if (!deliver(frame.payload)) {
                    return false;
                }
            }
            case OPENED -> {
                if (flows.size() >= MAX_FLOWS) {
                    throw new IOException("the anchor has too many connections");
                }
                flows.put(frame.flow(), StackMigration.NO_SEQUENCE);
            }
            case CLOSED -> flows.remove(frame.flow());
            default -> throw frame.unexpected();
        }
        received.incrementAndGet();
        return true;
    }

    private boolean deliver(byte[] bytes) {
        if (!owner.deliver(packet.clear().put(bytes).flip())) {
            return false;
        }
        FlowKey flow = reader.segmentToGuest(packet.position(0).limit(bytes.length));
        Long before = flow == null ? null : flows.get(flow);
        if (flow != null && before != null) {
            int end = reader.segmentEnd();
            if (before == StackMigration.NO_SEQUENCE || end - before.intValue() > 0) {
                flows.put(flow, Integer.toUnsignedLong(end));
            }
        }
        return true;
    }

    /**
     * A frozen tether reports nothing yet: the anchor also disconnects it when the next holder has
     * taken over, and the connections are then alive.
     */
    private void reportIfEnded() {
        if (state == State.ACTIVE && !isConnected()) {
            state = State.LEFT;
            owner.ended(this, connections());
        }
    }

    /** Returns the TCP connections that the guest considers open. */
    List<UserConnectionState> connections() {
        return AnchoredFlows.connections(flows);
    }
}
