package io.queztl.devices.net;

import java.nio.ByteBuffer;
import java.util.concurrent.atomic.AtomicLong;

/**
 * A network that cannot take packets with work undone, behind one that does the work: the guest
 * saves the time, and sends fewer and larger packets through its queues.
 */
public final class OffloadingNetwork extends DelegatingNetwork {
    private final OffloadFinisher[] finishers;
    private final AtomicLong dropped = new AtomicLong();

    /** Closes {@code inner} when it is closed. */
    public OffloadingNetwork(NetworkBackend inner) {
        super(inner);
        finishers = new OffloadFinisher[inner.queues()];
        for (int i = 0; i < finishers.length; i++) {
            finishers[i] = new OffloadFinisher();
        }
    }

    /** Packets of the guest whose headers did not fit them. */
    public long dropped() {
        return dropped.get();
    }

    @Override
    public Offloads offloads() {
        return Offloads.ALL;
    }

    @Override
    public void send(int queue, ByteBuffer packet) {
        if (!finishers[queue].finish(packet, inner.offloads(), p -> inner.send(queue, p))) {
            dropped.incrementAndGet();
        }
    }
}
