package io.queztl.daemon;

import io.queztl.api.Node;
import io.queztl.api.VmDefinition;
import io.queztl.api.VmRef;
import io.queztl.api.request.Limit;
import io.queztl.node.LocalNode;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/** Decides whether a request may create or start a VM: idempotency keys and the queue's limit. */
final class VmCreator {
    /** The label with the {@code Idempotency-Key} of the request that created a VM. */
    private static final String KEY = "queztl.idempotency-key";

    private final LocalNode local;
    private final DaemonPart part;
    private final ReentrantLock creating = new ReentrantLock();

    /**
     * The VM of a request.
     *
     * @param isNew false if an earlier request with the same key created it
     */
    record Created(String id, boolean isNew) {}

    VmCreator(LocalNode local, DaemonPart part) {

        this.local = local;
        this.part = part;
    }

    /**
     * Creates a VM, unless one has the key.
     *
     * @param key the request's {@code Idempotency-Key}, or null
     * @param toStart whether the VM needs a place in the start queue
     */
    Created create(Node node, VmDefinition vm, @Nullable String key, boolean toStart)
            throws Problem, IOException, InterruptedException {
        if (key == null) {
            return createNew(node, vm, toStart);
        }
        int most = Limit.IDEMPOTENCY_KEY_CHARACTERS.value();
        if (key.isEmpty() || key.length() > most) {
            throw new Problem(
                    400, "an Idempotency-Key must have 1 to %d characters.".formatted(most));
        }
        Map<String, String> labels = new HashMap<>(vm.labels());
        labels.put(KEY, key);
        creating.lockInterruptibly();
        try {
            VmRef here = local.withLabel(KEY, key);
            String earlier = here == null ? part.withLabel(KEY, key) : here.key();
            return earlier == null
                    ? createNew(node, vm.withLabels(labels), toStart)
                    : new Created(earlier, false);
        } finally {
            creating.unlock();
        }
    }

    private Created createNew(Node node, VmDefinition vm, boolean toStart)
            throws Problem, IOException {
        if (toStart) {
            admitStart();
        }
        return new Created(node.create(vm).key(), true);
    }

    /** Refuses a start with status 503 if the start queue is full. */
    void admitStart() throws Problem {
        if (local.queue().isFull()) {
            throw new Problem(
                    503,
                    "the start queue is full: %d starts are waiting; try again later, or start the daemon with a larger --waiting."
                            .formatted(local.queue().mostWaiting()));
        }
    }
}
