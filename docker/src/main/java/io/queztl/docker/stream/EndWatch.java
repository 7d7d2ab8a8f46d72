package io.queztl.docker.stream;

import io.queztl.docker.container.Container;
import io.queztl.docker.container.Containers;
import java.util.concurrent.atomic.AtomicBoolean;

/** Watches for the end of a container's run until it is closed: a client may disconnect earlier. */
final class EndWatch implements AutoCloseable {
    /** Set when the run has ended or the watch is closed. */
    final AtomicBoolean over = new AtomicBoolean();

    private final Thread thread;

    /**
     * Starts watching.
     *
     * @param before the number of the previous run
     */
    EndWatch(Containers containers, Container container, long before) {
        thread =
                Thread.ofVirtual()
                        .name("queztl-docker-end")
                        .start(() -> {
                            try {
                                containers.awaitExit(container, before);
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
