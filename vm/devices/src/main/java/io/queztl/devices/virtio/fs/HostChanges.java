package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.ENOSPC;
import static io.queztl.devices.virtio.fs.FuseLayout.ROOT_ID;

import io.queztl.devices.share.ShareException;
import io.queztl.linux.FileStatus;
import io.queztl.linux.HostFolder.Entry;
import io.queztl.linux.HostFolder.Inode;
import io.queztl.linux.Inotify;
import io.queztl.linux.LinuxException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.Lock;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Collects the changes that the host and other VMs make in the directories that the guest knows.
 * One thread calls the public methods; the server calls the others. The server's lock guards all.
 */
public final class HostChanges implements AutoCloseable {
    /** How long changes are collected, so that an editor's save arrives as a whole. */
    private static final int GATHER_MILLIS = 30;

    private static final int IDLE_MILLIS = 1000;

    private final Inotify inotify = new Inotify();
    private final int maxWatches = maxWatches();
    private final Map<Integer, Integer> idByWatch = new HashMap<>();
    private final Map<Integer, Integer> watchById = new HashMap<>();
    private final ChangeList list = new ChangeList();
    private final Supplier<FuseSession> sessions;
    private final Lock serving;
    private @Nullable FuseSession followed;
    private volatile boolean guestWrites;
    private volatile boolean incomplete;

    /** The supplier gives the server's present session, which changes with each mount. */
    HostChanges(Supplier<FuseSession> sessions, Lock serving) {
        this.sessions = sessions;
        this.serving = serving;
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

    /** Waits for changes, and returns them as the input of the agent's {@code -e}. */
    public byte[] take() throws InterruptedException {
        while (true) {
            serving.lockInterruptibly();
            try {
                collect(follow(), List.of());
                byte[] changes = list.take();
                if (changes.length > 0) {
                    return changes;
                }
            } finally {
                serving.unlock();
            }
            // Each write of the guest would wake a thread that polls.
            if (!guestWrites) {
                inotify.await(IDLE_MILLIS);
            }
            guestWrites = false;
            Thread.sleep(GATHER_MILLIS);
        }
    }

    /** Whether a directory is not watched because the host allows no more watches. */
    public boolean isIncomplete() {
        return incomplete;
    }

    /** Returns the server's session; if it is a new one, watches its directories first. */
    private FuseSession follow() {
        FuseSession s = sessions.get();
        if (s != followed) {
            followed = s;
            List.copyOf(watchById.keySet()).forEach(this::forgotten);
            s.changes = this;
            watchKnown(s, ROOT_ID);
            for (int id : s.nodes.ids()) {
                watchKnown(s, id);
            }
        }
        return s;
    }

    private void watchKnown(FuseSession s, int id) {
        int node = s.nodes.node(id);
        if (s.nodes.type(node) == FileStatus.DIRECTORY) {
            try (Entry directory = s.locator.atPath(node)) {
                if (directory != null) {
                    watch(id, directory);
                }
            } catch (ShareException | LinuxException e) {
                // It is gone; the guest's next lookup watches any that replaces it.
            }
        }
    }

    /** Watches the directory of a node ID. */
    void watch(int id, Inode directory) {
        if (watchById.containsKey(id)) {
            return;
        }
        if (watchById.size() >= maxWatches) {
            incomplete = true;
            return;
        }
        try {
            int watch = inotify.add(directory);
            if (idByWatch.put(watch, id) instanceof Integer earlier) {
                watchById.remove(earlier);
            }
            watchById.put(id, watch);
        } catch (LinuxException e) {
            if (e.errno() == ENOSPC) {
                incomplete = true;
            }
        }
    }

    /** Ends the watch of a node ID, if it has one. */
    void forgotten(int id) {
        if (watchById.remove(id) instanceof Integer watch) {
            idByWatch.remove(watch);
            inotify.remove(watch);
        }
    }

    /** Drops the events of a request that changed these names: the guest has raised its own. */
    void changedByGuest(FuseSession s, List<String> names) {
        guestWrites = true;
        collect(s, names);
    }

    private void collect(FuseSession s, List<String> ignored) {
        for (Inotify.Event event : inotify.read()) {
            Integer id = idByWatch.get(event.watch());
            if (event.is(Inotify.OVERFLOW)) {
                list.overflow();
            } else if (id != null && event.is(Inotify.IGNORED)) {
                forgotten(id);
            } else if (id != null && !event.name().isEmpty() && !ignored.contains(event.name())) {
                add(s, id, event);
            }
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
        serving.lock();
        try {
            if (followed != null) {
                followed.changes = null;
            }
            inotify.close();
        } finally {
            serving.unlock();
        }
    }
}
