package io.queztl.devices.virtio.fs;

import io.queztl.linux.Inotify;
import java.util.Queue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.Lock;
import org.jspecify.annotations.Nullable;

/**
 * Collects the changes that the host and other VMs make in the directories that the guest knows,
 * for the guest's agent. One thread calls the public methods.
 */
public final class HostChanges implements AutoCloseable {
    /** How long changes are collected, so that an editor's save arrives as a whole. */
    private static final int GATHER_MILLIS = 30;

    private static final int IDLE_MILLIS = 1000;

    /** As many events as Linux queues by default. */
    private static final int MOST_PENDING = 1 << 14;

    private record Change(Inotify.Event event, int directoryId) {}

    private final FuseServer server;
    private final Lock serving;
    private final Semaphore arrived = new Semaphore(0);
    private final Queue<Change> pending = new LinkedBlockingQueue<>(MOST_PENDING);
    private final AtomicBoolean overflowed = new AtomicBoolean();
    private final ChangeList list = new ChangeList();
    private @Nullable FuseSession followed;

    HostChanges(FuseServer server, Lock serving) {
        this.server = server;
        this.serving = serving;
        server.watch.open();
        server.watch.listen(this::reported);
    }

    private void reported(Inotify.Event event, int directoryId) {
        if (event.is(Inotify.OVERFLOW) || !pending.offer(new Change(event, directoryId))) {
            overflowed.set(true);
        }
        if (arrived.availablePermits() == 0) {
            arrived.release();
        }
    }

    /** Waits for changes, and returns them as the input of the agent's {@code -e}. */
    public byte[] take() throws InterruptedException {
        while (true) {
            server.watch.poll();
            if (followed != server.session || !pending.isEmpty() || overflowed.get()) {
                collect();
            }
            byte[] changes = list.take();
            if (changes.length > 0) {
                return changes;
            }
            if (arrived.tryAcquire(IDLE_MILLIS, TimeUnit.MILLISECONDS)) {
                Thread.sleep(GATHER_MILLIS);
                arrived.drainPermits();
            }
        }
    }

    /** Whether a directory is not watched because the host allows no more watches. */
    public boolean isIncomplete() {
        return server.watch.isIncomplete();
    }

    private void collect() throws InterruptedException {
        serving.lockInterruptibly();
        try {
            FuseSession s = server.session;
            if (s != followed) {
                followed = s;
                s.cache.watchKnown();
            }
            for (int left = pending.size(); left > 0; left--) {
                Change change = pending.remove();
                if (s.nodes.has(change.directoryId) && !change.event.name().isEmpty()) {
                    add(s, change.directoryId, change.event);
                }
            }
            if (overflowed.getAndSet(false)) {
                list.overflow();
            }
        } finally {
            serving.unlock();
        }
    }

    private void add(FuseSession s, int id, Inotify.Event event) {
        String name = event.name();
        String only = s.share.folder().onlyName();
        if (only == null) {
            if (s.nodes.path(s.nodes.node(id)) instanceof String directory) {
                list.add(event, directory.isEmpty() ? name : directory + "/" + name);
            }
        } else if (only.equals(name)) {
            // The guest has mounted this one file, so it must never see it removed or replaced.
            if (event.is(Inotify.MOVED_TO)) {
                list.rewritten(name);
            } else if (!event.is(Inotify.DELETE | Inotify.MOVED_FROM)) {
                list.add(event, name);
            }
        }
    }

    @Override
    public void close() {
        server.watch.listen(null);
    }
}
