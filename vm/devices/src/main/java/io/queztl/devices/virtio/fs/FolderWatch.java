package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.ENOSPC;

import io.queztl.linux.HostFolder.Inode;
import io.queztl.linux.Inotify;
import io.queztl.linux.LinuxException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.ObjIntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Watches directories by their node IDs, and reports what the host and other VMs change in them to
 * the {@link Leases} and to a listener. Any thread may call; no call waits for the server.
 */
final class FolderWatch implements AutoCloseable {
    private final Leases leases;
    private final Map<Integer, Integer> idByWatch = new HashMap<>();
    private final Map<Integer, Integer> watchById = new HashMap<>();
    private @Nullable Inotify inotify;
    private @Nullable ObjIntConsumer<Inotify.Event> listener;
    private int maxWatches;
    private boolean incomplete;
    private boolean ownChanges;

    /** The names that the guest is changing now. */
    private volatile List<String> own = List.of();

    FolderWatch(Leases leases) {
        this.leases = leases;
    }

    /**
     * Returns the inotify instance, which the first call creates.
     *
     * @throws LinuxException if the user has too many
     */
    synchronized Inotify open() {
        if (inotify == null) {
            inotify = new Inotify();
            maxWatches = maxWatches();
        }
        return inotify;
    }

    /** A quarter of the user's watches, so that one guest cannot take them all. */
    private static int maxWatches() {
        try {
            Path limit = Path.of("/proc/sys/fs/inotify/max_user_watches");
            return Math.min(Integer.parseInt(Files.readAllLines(limit).getFirst()) / 4, 1 << 17);
        } catch (IOException e) {
            return 2048;
        }
    }

    /** Sets what else receives each event with its directory's ID, under this object's lock. */
    synchronized void listen(@Nullable ObjIntConsumer<Inotify.Event> newListener) {
        listener = newListener;
    }

    /** Whether a directory is not watched because the host allows no more watches. */
    synchronized boolean isIncomplete() {
        return incomplete;
    }

    /** Whether half of the watches are taken; the others are reserved for file events. */
    synchronized boolean isCrowded() {
        return incomplete || watchById.size() > maxWatches / 2;
    }

    synchronized boolean has(int id) {
        return watchById.containsKey(id);
    }

    /** Watches the directory of a node ID; returns true if that has begun now. */
    synchronized boolean add(int id, Inode directory) {
        if (inotify == null || has(id)) {
            return false;
        }
        if (watchById.size() >= maxWatches) {
            incomplete = true;
            return false;
        }
        try {
            int watch = inotify.add(directory);
            if (idByWatch.put(watch, id) instanceof Integer earlier) {
                watchById.remove(earlier);
            }
            watchById.put(id, watch);
            return true;
        } catch (LinuxException e) {
            incomplete |= e.errno() == ENOSPC;
            return false;
        }
    }

    /** Ends the watch of a node ID, if it has one. */
    synchronized void remove(int id) {
        if (inotify != null && watchById.remove(id) instanceof Integer watch) {
            idByWatch.remove(watch);
            inotify.remove(watch);
        }
    }

    synchronized void removeAll() {
        List.copyOf(watchById.keySet()).forEach(this::remove);
    }

    /** Drops the events for some names until {@link #endOwnChange}; the list may still grow. */
    void beginOwnChange(List<String> names) {
        own = names;
    }

    synchronized void endOwnChange() {
        poll();
        own = List.of();
        if (!ownChanges && listener != null && inotify != null) {
            inotify.wake();
        }
        ownChanges = true;
    }

    /** Whether the guest has changed anything since the last call. Its first change ends a wait. */
    synchronized boolean takeOwnChanges() {
        boolean any = ownChanges;
        ownChanges = false;
        return any;
    }

    /** Reports all changes that have happened. */
    synchronized void poll() {
        if (inotify == null) {
            return;
        }
        for (Inotify.Event event : inotify.read()) {
            int id = idByWatch.getOrDefault(event.watch(), 0);
            if (event.is(Inotify.IGNORED)) {
                remove(id); // Its parent reports the removal.
            } else if (event.is(Inotify.OVERFLOW) || id != 0 && isNews(id, event)) {
                leases.changed(event);
                if (listener != null) {
                    listener.accept(event, id);
                }
            }
        }
    }

    /** A change of a directory itself is also reported by its parent, with a name. */
    private boolean isNews(int id, Inotify.Event event) {
        return !own.contains(event.name()) && (id == FuseLayout.ROOT_ID || !event.name().isEmpty());
    }

    @Override
    public synchronized void close() {
        if (inotify != null) {
            inotify.close();
            inotify = null;
        }
    }
}
