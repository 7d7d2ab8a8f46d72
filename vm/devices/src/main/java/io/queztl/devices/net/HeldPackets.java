package io.queztl.devices.net;

import io.queztl.devices.net.NetworkBackend.Receiver;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Queues the packets for a guest during the downtime of a migration. They are delivered if the
 * guest resumes here, or else forwarded to the target. Any thread may call.
 */
final class HeldPackets implements Receiver {
    /** Several full TCP windows. */
    static final int MAX_BYTES = 16 << 20;

    /** What a queued packet costs beside its bytes. */
    private static final int OVERHEAD = 128;

    private final Runnable dropped;
    private final ArrayDeque<ByteBuffer> queue = new ArrayDeque<>();
    private volatile @Nullable Receiver guest;
    private volatile int bytes;
    private boolean holding;
    private @Nullable Consumer<ByteBuffer> forward;

    /**
     * @param dropped counts a packet for which there is no room
     */
    HeldPackets(Runnable dropped) {
        this.dropped = dropped;
    }

    void start(Receiver receiver) {
        guest = receiver;
    }

    /** Returns once no packet is being delivered; later ones are queued. */
    synchronized void hold() {
        holding = true;
    }

    /** Delivers again, the queued packets first. */
    synchronized void resume() {
        holding = false;
        deliverQueued();
    }

    /** Passes the queued packets, and all later ones, to a consumer that must not block. */
    synchronized void forward(Consumer<ByteBuffer> target) {
        forward = target;
        queue.forEach(target);
        queue.clear();
        bytes = 0;
    }

    /** The guest has new buffers. */
    void receiverReady() {
        if (bytes > 0) {
            deliverQueued();
        }
    }

    private synchronized void deliverQueued() {
        Receiver to = guest;
        while (!holding && to != null && !queue.isEmpty() && to.deliver(queue.getFirst())) {
            bytes -= queue.removeFirst().capacity() + OVERHEAD;
        }
    }

    @Override
    public synchronized boolean deliver(ByteBuffer packet) {
        Receiver to = guest;
        if (!holding) {
            deliverQueued();
            return to == null || queue.isEmpty() && to.deliver(packet);
        }
        int size = packet.remaining();
        if (bytes + size + OVERHEAD > MAX_BYTES) {
            dropped.run();
            return true;
        }
        ByteBuffer copy = ByteBuffer.allocate(size).put(0, packet, packet.position(), size);
        if (forward == null) {
            queue.add(copy);
            bytes += size + OVERHEAD;
        } else {
            forward.accept(copy);
        }
        return true;
    }

    @Override
    public void linkChanged() {
        Receiver to = guest;
        if (to != null) {
            to.linkChanged();
        }
    }
}
