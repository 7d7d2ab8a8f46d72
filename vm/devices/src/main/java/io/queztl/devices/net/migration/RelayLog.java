package io.queztl.devices.net.migration;

import java.io.IOException;
import java.util.ArrayDeque;
import java.util.List;

/**
 * The numbered frames of an anchor that no holder has acknowledged. A new holder says how many the
 * guest has had, and receives the rest again. The caller synchronizes.
 */
final class RelayLog {
    private static final int MAX_BYTES = 4 << 20;

    /** Shorter than TCP's least retransmission timeout. */
    private static final long STALL_NANOS = 500_000_000L;

    private final ArrayDeque<RelayFrame> sent = new ArrayDeque<>();
    private final ArrayDeque<RelayFrame> unsent = new ArrayDeque<>();
    private long acknowledged;
    private long bytes;
    private long progress;

    /**
     * Whether a packet may be added. Not while the holder acknowledges nothing: its guest is
     * paused, and the TCP stack must see that as a lack of buffers and not as loss.
     */
    boolean hasRoom() {
        return isEmpty() || (bytes < MAX_BYTES && System.nanoTime() - progress < STALL_NANOS);
    }

    void add(RelayFrame frame) {
        if (isEmpty()) {
            progress = System.nanoTime();
        }
        unsent.add(frame);
        bytes += frame.cost();
    }

    boolean isEmpty() {
        return sent.isEmpty() && unsent.isEmpty();
    }

    boolean hasUnsent() {
        return !unsent.isEmpty();
    }

    /** Returns the frames to send now. */
    List<RelayFrame> take() {
        List<RelayFrame> frames = List.copyOf(unsent);
        sent.addAll(unsent);
        unsent.clear();
        return frames;
    }

    /**
     * Forgets the frames up to a count.
     *
     * @throws IOException if it is below an earlier count, or above what was sent
     */
    void acknowledge(long count) throws IOException {
        if (count < acknowledged || count - acknowledged > sent.size()) {
            throw new IOException("invalid acknowledgement of %d relay frames".formatted(count));
        }
        for (; acknowledged < count; acknowledged++) {
            bytes -= sent.remove().cost();
        }
        progress = System.nanoTime();
    }

    /** Makes {@link #take} return all unacknowledged frames again. */
    void rewind() {
        while (!sent.isEmpty()) {
            unsent.addFirst(sent.removeLast());
        }
    }
}
