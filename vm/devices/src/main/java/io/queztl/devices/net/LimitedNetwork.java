package io.queztl.devices.net;

import io.queztl.machine.time.TokenBucket;
import io.queztl.machine.time.TrafficMeter;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;

/**
 * A rate-limited network. A guest that sends too much is blocked; a backend that delivers too much
 * sees the guest as having no buffer space, since one thread may serve both directions. Each packet
 * is counted, with the time from when it was offered until it was through.
 */
public final class LimitedNetwork extends DelegatingNetwork {
    private final TokenBucket out;
    private final TokenBucket in;
    private final BooleanSupplier permitted;
    private final TrafficMeter sent;
    private final TrafficMeter received;

    /** Since when a packet for the guest waits, or 0. */
    private final AtomicLong refused = new AtomicLong();

    private final AtomicBoolean waits = new AtomicBoolean();
    private volatile boolean closed;

    /**
     * Closes {@code inner} when it is closed.
     *
     * @param out limits the bytes of frames that the guest sends
     * @param in limits the bytes of frames that the guest receives
     * @param permitted while it is false, what the guest sends is dropped
     * @param sent counts what it sends
     * @param received counts what it receives
     */
    public LimitedNetwork(
            NetworkBackend inner,
            TokenBucket out,
            TokenBucket in,
            BooleanSupplier permitted,
            TrafficMeter sent,
            TrafficMeter received) {
        super(inner);
        this.out = out;
        this.in = in;
        this.permitted = permitted;
        this.sent = sent;
        this.received = received;
    }

    @Override
    public void start(Receiver receiver) {
        inner.start(
                new Receiver() {
                    @Override
                    public boolean deliver(ByteBuffer packet) {
                        return deliver(0, packet);
                    }

                    @Override
                    public boolean deliver(int queue, ByteBuffer packet) {
                        long start = System.nanoTime();
                        long wait = in.waitNanos();
                        if (wait > 0) {
                            readyAfter(wait);
                        }
                        int length = packet.remaining() - HEADER_BYTES;
                        if (wait > 0 || !receiver.deliver(queue, packet)) {
                            boolean _ = refused.compareAndSet(0, start == 0 ? 1 : start);
                            return false;
                        }
                        double _ = in.charge(length);
                        long since = refused.getAndSet(0);
                        received.add(since == 0 ? start : since, length);
                        return true;
                    }

                    @Override
                    public void linkChanged() {
                        receiver.linkChanged();
                    }
                });
    }

    private void readyAfter(long nanos) {
        if (waits.compareAndSet(false, true)) {
            CompletableFuture.delayedExecutor(nanos, TimeUnit.NANOSECONDS)
                    .execute(() -> {
                        waits.set(false);
                        if (!closed) {
                            inner.receiverReady();
                        }
                    });
        }
    }

    @Override
    public void send(int queue, ByteBuffer packet) {
        long start = System.nanoTime();
        int length = packet.remaining() - HEADER_BYTES;
        out.take(length);
        if (permitted.getAsBoolean()) {
            inner.send(queue, packet);
            sent.add(start, length);
        }
    }

    @Override
    public boolean sendNow(ByteBuffer packet) {
        long start = System.nanoTime();
        int length = packet.remaining() - HEADER_BYTES;
        if (out.limits() || !permitted.getAsBoolean() || !inner.sendNow(packet)) {
            return false;
        }
        sent.add(start, length);
        return true;
    }

    @Override
    public void close() {
        closed = true;
        super.close();
    }
}
