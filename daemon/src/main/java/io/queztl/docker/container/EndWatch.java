package io.queztl.docker.container;

import io.queztl.store.vm.StoredVm;
import java.util.concurrent.atomic.AtomicBoolean;

/** Looks out for the end of a container's run, until it is closed: a client may leave before. */
final class EndWatch implements AutoCloseable {
    /** Set when the run is over, or nobody wants to know any more. */
    final AtomicBoolean over = new AtomicBoolean();

    private final Thread thread;

    /**
     * Begins to look.
     *
     * @param before the number of the run before it
     */
    EndWatch(Containers containers, StoredVm vm, long before) {
        thread =
                Thread.ofVirtual()
                        .name("queztl-docker-end")
                        .start(() -> {
                            try {
                                int _ = containers.awaitEnd(vm, before);
                            } catch (InterruptedException e) {
                                Thread.currentThread().interrupt();
                            } finally {
                                over.set(true);
                            }
                        });
    }

    @Override
    public void close() {
        thread.interrupt();
    }
}
