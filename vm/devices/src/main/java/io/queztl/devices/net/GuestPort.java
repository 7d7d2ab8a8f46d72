package io.queztl.devices.net;

import io.queztl.devices.net.NetworkBackend.Receiver;
import java.nio.ByteBuffer;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Delivers packets to a possibly slow guest, from one thread. It waits a limited time for the
 * guest's buffers and then drops what the guest does not accept, so that a stalled guest blocks no
 * sender.
 */
final class GuestPort {
    private static final int STEP_MILLIS = 5;
    private static final int MAX_STEPS = 40;
    private static final long RESUME_NANOS = 5_000_000_000L;

    private final Semaphore ready = new Semaphore(0);
    private volatile @Nullable Receiver receiver;
    private volatile boolean closed;
    private volatile long patientUntil = System.nanoTime();

    /** Sets who takes the packets. */
    void start(Receiver r) {
        receiver = r;
    }

    /** Tells that the guest has new buffers. Any thread. */
    void ready() {
        ready.release();
    }

    /** Drops nothing for some seconds: a busy host may take that long to resume the guest. */
    void expectResume() {
        patientUntil = System.nanoTime() + RESUME_NANOS;
    }

    /** Ends all waiting. Any thread. */
    void close() {
        closed = true;
        ready.release();
    }

    /** Tells the device that the link is up or down. */
    void linkChanged() {
        Receiver r = receiver;
        if (r != null) {
            r.linkChanged();
        }
    }

    /**
     * Delivers a packet.
     *
     * @param meanwhile what is to be done now and then while the guest has no room
     */
    void deliver(ByteBuffer packet, Runnable meanwhile) {
        Receiver r = receiver;
        if (r == null) {
            return;
        }
        try {
            for (int i = 0;
                    (i < MAX_STEPS || System.nanoTime() - patientUntil < 0)
                            && !closed
                            && !r.deliver(packet);
                    i++) {
                ready.tryAcquire(STEP_MILLIS, TimeUnit.MILLISECONDS);
                int drained = ready.drainPermits();
                meanwhile.run();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
