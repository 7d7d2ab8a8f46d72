package io.queztl.node.link;

import java.nio.ByteBuffer;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * The bounded queue of the frames for one node. Any thread may add; one takes.
 *
 * <pre>
 * | length of the packet: 4 | key of its network: 8 | packet |
 * </pre>
 */
final class FrameQueue {
    static final int HEADER = Integer.BYTES + Long.BYTES;

    /** Packets are dropped beyond this. */
    static final int MAX_BYTES = 16 << 20;

    private static final int MAX_URGENT_BYTES = 2 * MAX_BYTES;

    /** What a queued frame costs beside its bytes. */
    private static final int OVERHEAD = 48;

    private final BlockingQueue<byte[]> frames = new LinkedBlockingQueue<>();
    private final AtomicInteger bytes = new AtomicInteger();

    /** Copies a packet into the queue; returns false if there is no room. */
    boolean add(long network, ByteBuffer packet, boolean urgent) {
        int length = packet.remaining();
        int cost = HEADER + length + OVERHEAD;
        if (bytes.get() + cost > (urgent ? MAX_URGENT_BYTES : MAX_BYTES)) {
            return false;
        }
        bytes.addAndGet(cost);
        byte[] frame = new byte[HEADER + length];
        ByteBuffer.wrap(frame)
                .putInt(length)
                .putLong(network)
                .put(HEADER, packet, packet.position(), length);
        frames.add(frame);
        return true;
    }

    /** Returns the next frame, or null if none comes in time. */
    byte @Nullable [] poll(long millis) throws InterruptedException {
        byte[] frame = frames.poll(millis, TimeUnit.MILLISECONDS);
        if (frame != null) {
            bytes.addAndGet(-frame.length - OVERHEAD);
        }
        return frame;
    }

    boolean isEmpty() {
        return frames.isEmpty();
    }
}
