package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.ENOSPC;

import io.queztl.linux.HostFolder.Inode;
import io.queztl.linux.Inotify;
import io.queztl.linux.LinuxException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.ObjIntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Watches directories and open files by their node IDs. What the host and other VMs change in a
 * directory is reported to the {@link Leases} and to a listener, and a write to such a file to
 * {@link OutdatedFiles}. Any thread may call; no call waits for the server.
 */
final class FolderWatch implements AutoCloseable {
    /** The watches of one kind, and the node ID of each. */
    private static final class Watches {
        final Map<Integer, Integer> idByWatch = new HashMap<>();
        final Map<Integer, Integer> watchById = new HashMap<>();

        void put(int id, int watch) {
            if (idByWatch.put(watch, id) instanceof Integer earlier) {
                watchById.remove(earlier);
            }
            watchById.put(id, watch);
        }

        void remove(int id, @Nullable Inotify inotify) {
            if (inotify != null && watchById.remove(id) instanceof Integer watch) {
                idByWatch.remove(watch);
                inotify.remove(watch);
            }
        }

        List<Integer> ids() {
            return List.copyOf(watchById.keySet());
        }
    }

    private final Leases leases;
    private final OutdatedFiles outdated;
    private final Watches directories = new Watches();
    private final Watches files = new Watches();

    /** The two reasons for which files are watched. */
    private final Set<Integer> opened = new HashSet<>(), delegated = new HashSet<>();

    /** The opened files for which a write by another process was reported. */
    private final Set<Integer> writtenByOthers = new HashSet<>();

    private final OwnChange own = new OwnChange();
    private @Nullable Inotify inotify;
    private @Nullable ObjIntConsumer<Inotify.Event> listener;
    private int maxWatches;
    private boolean incomplete;
    private boolean unavailable;
    private boolean changing;
    private boolean ownChanges;
    private volatile boolean hasFiles;

    FolderWatch(Leases leases, OutdatedFiles outdated) {
        this.leases = leases;
        this.outdated = outdated;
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
            notifyAll();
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

    synchronized boolean hasListener() {
        return listener != null;
    }

    /** Whether a directory is not watched because the host allows no more watches. */
    synchronized boolean isIncomplete() {
        return incomplete;
    }

    /** Whether half of the watches are taken; the others are reserved for file events. */
    synchronized boolean isCrowded() {
        return incomplete || directories.watchById.size() > maxWatches / 2;
    }

    synchronized boolean has(int id) {
        return directories.watchById.containsKey(id);
    }

    private int count() {
        return directories.watchById.size() + files.watchById.size();
    }

    /** Watches the directory of a node ID; returns true if that has begun now. */
    synchronized boolean add(int id, Inode directory) {
        if (inotify == null || has(id)) {
            return false;
        }
        if (count() >= maxWatches) {
            incomplete = true;
            return false;
        }
        try {
            directories.put(id, inotify.add(directory));
            return true;
        } catch (LinuxException e) {
            incomplete |= e.errno() == ENOSPC;
            return false;
        }
    }

    /** Ends the watch of a directory, if it has one. */
    synchronized void remove(int id) {
        directories.remove(id, inotify);
    }

    /** Watches the open file of a node ID unless it is watched; returns false if it cannot be. */
    synchronized boolean addFile(int id, Inode file) {
        if (files.watchById.containsKey(id)) {
            opened.add(id);
            return true;
        }
        if (inotify == null && unavailable) {
            return false;
        }
        try {
            Inotify instance = open();
            if (count() >= maxWatches || opened.size() >= maxWatches / 4) {
                return false;
            }
            files.put(id, instance.addWrites(file));
            opened.add(id);
            hasFiles = true;
            return true;
        } catch (LinuxException e) {
            unavailable = inotify == null;
            return false;
        }
    }

    /**
     * Watches a file for {@link Delegations}, with watches that nothing else needs; false if it
     * cannot be.
     */
    synchronized boolean addDelegated(int id, Inode file) {
        if (delegated.contains(id)) {
            return true;
        }
        if (inotify == null || incomplete || count() >= maxWatches / 4) {
            return false;
        }
        try {
            int number = inotify.addChanges(file);
            if (files.idByWatch.getOrDefault(number, id) != id) {
                return false;
            }
            files.put(id, number);
        } catch (LinuxException e) {
            return false;
        }
        delegated.add(id);
        hasFiles = true;
        return true;
    }

    synchronized void removeDelegated(int id) {
        if (delegated.remove(id) && !opened.contains(id)) {
            unwatchFile(id);
        }
    }

    /** Whether another process is known to have written to a file while the guest had it open. */
    synchronized boolean isWrittenByOthers(int id) {
        return writtenByOthers.contains(id);
    }

    /** Whether an open file is watched. */
    synchronized boolean hasOpened(int id) {
        return opened.contains(id);
    }

    synchronized void removeFile(int id) {
        writtenByOthers.remove(id);
        if (opened.remove(id) && !delegated.contains(id)) {
            unwatchFile(id);
        }
    }

    /**
     * Recalls the delegated files that are open, so that the guest checks their pages before a
     * read.
     */
    synchronized void recallOpened() {
        if (!delegated.isEmpty()) {
            opened.stream()
                    .filter(delegated::contains)
                    .forEach(id -> outdate(OutdatedFiles.recallOf(id)));
        }
    }

    private void fileChanged(int id) {
        if (delegated.contains(id)) {
            outdate(OutdatedFiles.recallOf(id));
        }
        if (opened.contains(id)) {
            outdate(id);
        }
    }

    private void unwatchFile(int id) {
        opened.remove(id);
        delegated.remove(id);
        files.remove(id, inotify);
        hasFiles = !files.watchById.isEmpty();
    }

    /** Whether any file is watched. */
    boolean hasFiles() {
        return hasFiles;
    }

    synchronized void removeAll() {
        directories.ids().forEach(this::remove);
        files.ids().forEach(this::unwatchFile);
        writtenByOthers.clear();
    }

    /** Drops some events until {@link #endRequest}; see {@link OwnChange#expect}. */
    synchronized void expect(int id, String name, int kinds) {
        if (inotify != null) {
            own.expect(id, name, kinds);
            changing = true;
        }
    }

    /** See {@link OwnChange#countWrites}; it follows {@link #expect}. */
    synchronized void countWrites() {
        if (changing) {
            own.countWrites();
        }
    }

    /** See {@link OwnChange#expectWrite}. */
    synchronized void expectWrite() {
        if (changing) {
            own.expectWrite();
        }
    }

    /** Reads and drops the events that a request has caused; returns false if it expected none. */
    synchronized boolean endRequest(boolean succeeded) {
        if (!changing) {
            return false;
        }
        poll();
        int written = own.writtenFile();
        // A refresh writes dirty pages back, which must not cause the next refresh.
        boolean shared = writtenByOthers.contains(written) && !outdated.isRefreshing(written);
        if (opened.contains(written) && (shared || own.isUncounted())) {
            outdate(written); // The event may stand for another process's write, too.
        }
        own.end(succeeded, this::report);
        changing = false;
        if (!ownChanges && inotify != null) {
            inotify.wake();
        }
        ownChanges = true;
        return true;
    }

    /**
     * Waits until there may be changes, for one thread. It returns at once while the guest makes
     * changes, since each of them would wake it.
     */
    void await(int millis) throws InterruptedException {
        Inotify awaited;
        synchronized (this) {
            long deadline = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(millis);
            while (inotify == null && deadline - System.nanoTime() > 0) {
                TimeUnit.NANOSECONDS.timedWait(this, deadline - System.nanoTime());
            }
            awaited = ownChanges ? null : inotify;
            ownChanges = false;
        }
        if (awaited != null) {
            awaited.await(millis);
        }
    }

    /** Reports all changes that have happened. */
    synchronized void poll() {
        if (inotify == null) {
            return;
        }
        for (Inotify.Event event : inotify.read()) {
            int file = files.idByWatch.getOrDefault(event.watch(), 0);
            int id = directories.idByWatch.getOrDefault(event.watch(), file);
            if (event.is(Inotify.OVERFLOW)) {
                files.ids().forEach(this::fileChanged);
                report(event, 0);
            } else if (event.is(Inotify.IGNORED) && file != 0) {
                fileChanged(file); // It has lost its last name; a refresh watches it again.
                unwatchFile(file);
            } else if (event.is(Inotify.IGNORED)) {
                remove(id); // Its parent reports the removal.
            } else if (id != 0 && !own.claim(event, id)) {
                report(event, id);
            }
        }
    }

    private void report(Inotify.Event event, int id) {
        if (files.idByWatch.containsKey(event.watch())) {
            if (event.is(Inotify.MODIFY) && opened.contains(id)) {
                writtenByOthers.add(id);
            }
            // A close covers writes that had no event of their own, such as stores to a mapping.
            if (event.is(Inotify.MODIFY | Inotify.CLOSE_WRITE) || delegated.contains(id)) {
                fileChanged(id);
            }
        } else if (id == 0 || id == FuseLayout.ROOT_ID || !event.name().isEmpty()) {
            // A change of any other directory itself is also reported by its parent, with a name.
            leases.changed(event);
            if (listener != null) {
                listener.accept(event, id);
            }
        }
    }

    /** Reports that the guest's pages or length of an open file are outdated. */
    synchronized void outdate(int id) {
        if (outdated.add(id) && inotify != null) {
            inotify.wake();
        }
    }

    @Override
    public synchronized void close() {
        if (inotify != null) {
            inotify.wake();
            inotify.close();
            inotify = null;
        }
        unavailable = true;
    }
}
