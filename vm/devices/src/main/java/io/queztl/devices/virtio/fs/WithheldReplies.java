package io.queztl.devices.virtio.fs;

import io.queztl.devices.share.InputGate;
import io.queztl.devices.virtio.DescriptorChain;
import io.queztl.devices.virtio.HeldChain;
import io.queztl.devices.virtio.Virtqueue;
import io.queztl.devices.virtio.fs.VirtioFsState.Held;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.ConcurrentLinkedDeque;

/**
 * The replies that are written, but wait for an {@link InputGate.Refresh}. Other devices just
 * block; this one must go on, since it serves the refresh. A queue's replies need its lock.
 */
final class WithheldReplies {
    /** With the waiters for locks, fewer than a queue has entries. */
    static final int MOST = VirtioFs.QUEUE_SIZE / 8;

    private record Reply(Held held, long since) {}

    private final InputGate gate;
    private final Deque<Reply> replies = new ConcurrentLinkedDeque<>();

    WithheldReplies(InputGate gate) {
        this.gate = gate;
    }

    boolean isEmpty() {
        return replies.isEmpty();
    }

    /** Takes a chain if its reply has to wait; returns false if it may be given back now. */
    boolean withhold(int queue, DescriptorChain chain) {
        long now = System.nanoTime();
        if (gate.isRefreshed(now) || queue < 0 || replies.size() >= MOST) {
            return false;
        }
        replies.add(new Reply(new Held(HeldChain.aside(chain, 0), queue, 0, chain.written()), now));
        return true;
    }

    /**
     * Gives back the chains of a queue that need wait no longer; returns whether there were any.
     */
    boolean release(int queue, Virtqueue ring, DescriptorChain chain) {
        boolean any = false;
        for (Iterator<Reply> all = replies.iterator(); all.hasNext(); ) {
            Reply reply = all.next();
            if (reply.held.queue() == queue && gate.isRefreshed(reply.since)) {
                all.remove();
                reply.held.chain().resume(chain, 0);
                ring.push(chain, reply.held.written());
                any = true;
            }
        }
        return any;
    }

    /** A queue is reset. */
    void drop(int queue) {
        replies.removeIf(reply -> reply.held.queue() == queue);
    }

    List<Held> state() {
        return replies.stream().map(Reply::held).toList();
    }

    /** Replaces them by replies that wait for the changes which were noticed so far. */
    void restore(List<Held> saved) {
        long now = System.nanoTime();
        replies.clear();
        saved.forEach(held -> replies.add(new Reply(held, now)));
    }
}
