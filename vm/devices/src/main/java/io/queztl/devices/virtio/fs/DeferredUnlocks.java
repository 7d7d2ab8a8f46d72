package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.ENOLCK;
import static io.queztl.devices.virtio.fs.FuseLayout.*;

import io.queztl.devices.share.InputGate;
import io.queztl.devices.share.ShareException;
import io.queztl.devices.virtio.DescriptorChain;
import io.queztl.devices.virtio.HeldChain;
import io.queztl.devices.virtio.fs.VirtioFsState.Unlock;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.ConcurrentLinkedDeque;
import org.jspecify.annotations.Nullable;

/**
 * The requests that would give up a lock while the guest may have stores to {@link Mappings} that
 * the host lacks. They are served when the agent has written those back.
 */
final class DeferredUnlocks {
    /** With the waiters for locks and the withheld replies, fewer than a queue has entries. */
    static final int MOST = VirtioFs.QUEUE_SIZE / 10;

    /** Of {@code fuse_lk_in}, the longest of these requests. */
    static final int MOST_ARGUMENT_BYTES = 48;

    private record Deferred(Unlock unlock, long since) {}

    private final InputGate gate;
    private final Deque<Deferred> requests = new ConcurrentLinkedDeque<>();

    DeferredUnlocks(InputGate gate) {
        this.gate = gate;
    }

    boolean isEmpty() {
        return requests.isEmpty();
    }

    /** Takes a request if it has to wait; returns false if it may be served now. */
    boolean defer(FuseSession s, FuseRequest r, DescriptorChain chain) {
        if (r.resumed != null || !FuseLocks.givesUpLock(s, r) || !gate.requestWriteBack()) {
            return false;
        }
        long now = System.nanoTime();
        if (gate.isWrittenBack(now)) {
            return false;
        }
        if (requests.size() >= MOST) {
            if ((r.opcode == SETLK || r.opcode == SETLKW) && gate.hasStores()) {
                throw new ShareException(ENOLCK);
            }
            return false;
        }
        Unlock unlock =
                new Unlock(
                        HeldChain.aside(chain, OUT_HEADER),
                        r.queue,
                        r.unique,
                        r.opcode,
                        r.arguments(MOST_ARGUMENT_BYTES));
        requests.add(new Deferred(unlock, now));
        return true;
    }

    /** Removes a request of a queue that need wait no longer, and returns it; else null. */
    @Nullable Unlock takeDue(int queue) {
        for (Deferred each : requests) {
            if (each.unlock.queue() == queue && gate.isWrittenBack(each.since)) {
                requests.remove(each);
                return each.unlock;
            }
        }
        return null;
    }

    /** A queue is reset. */
    void drop(int queue) {
        requests.removeIf(each -> each.unlock.queue() == queue);
    }

    /** Null if there are none, so that an earlier version accepts the state. */
    @Nullable List<Unlock> state() {
        return isEmpty() ? null : requests.stream().map(Deferred::unlock).toList();
    }

    /** Whether a saved request is of a kind that is deferred. */
    static boolean isValid(Unlock saved) {
        return List.of(SETLK, SETLKW, FLUSH, RELEASE, RELEASEDIR).contains(saved.opcode())
                && saved.arguments().length() <= MOST_ARGUMENT_BYTES;
    }

    /** Replaces them by requests that wait for the refresh of a restored guest's open files. */
    void restore(List<Unlock> saved) {
        long now = System.nanoTime();
        requests.clear();
        saved.forEach(unlock -> requests.add(new Deferred(unlock, now)));
    }
}
