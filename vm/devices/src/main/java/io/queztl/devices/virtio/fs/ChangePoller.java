package io.queztl.devices.virtio.fs;

import org.jspecify.annotations.Nullable;

/**
 * The thread that notices the host's changes while the guest makes no request and gets no input.
 */
final class ChangePoller implements AutoCloseable {
    /** The least time between two looks, during which changes accumulate. */
    private static final int PAUSE_MILLIS = 30;

    private static final int TICK_MILLIS = 1000;

    private final String name;
    private final FuseServer server;
    private final Runnable tick;
    private @Nullable Thread thread;
    private boolean closed;

    /**
     * @param tick runs about once a second
     */
    ChangePoller(String name, FuseServer server, Runnable tick) {
        this.name = name;
        this.server = server;
        this.tick = tick;
    }

    /** Starts the thread unless it runs. Any thread may call. */
    synchronized void start() {
        if (thread == null && !closed) {
            thread =
                    Thread.ofPlatform()
                            .daemon()
                            .name("queztl-" + name + "-changes")
                            .start(this::run);
        }
    }

    private void run() {
        try {
            long lastTick = System.nanoTime();
            while (true) {
                server.watch.await(TICK_MILLIS);
                server.watch.poll();
                if (System.nanoTime() - lastTick >= TICK_MILLIS * 1_000_000L) {
                    lastTick = System.nanoTime();
                    server.session.openFiles.poll();
                    server.session.delegations.expire();
                    tick.run();
                }
                server.outdated.request();
                Thread.sleep(PAUSE_MILLIS);
            }
        } catch (InterruptedException e) {
            // Closed.
        }
    }

    @Override
    public synchronized void close() {
        closed = true;
        if (thread != null) {
            thread.interrupt();
        }
    }
}
