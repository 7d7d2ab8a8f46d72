package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.ESTALE;
import static io.queztl.devices.virtio.fs.FuseLayout.O_WRONLY;

import io.queztl.devices.share.Share;
import io.queztl.devices.share.ShareException;
import io.queztl.linux.FileStatus;
import io.queztl.linux.HostFolder.Entry;
import io.queztl.linux.HostFolder.OpenFile;
import io.queztl.linux.LinuxException;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.SequencedSet;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Notices when a file that the guest has open for reading becomes {@link OutdatedFiles outdated}.
 * Linux asks for attributes before a {@code read}, but {@code sendfile}, {@code splice}, {@code
 * copy_file_range} and mappings use its pages and its length as they are.
 */
final class OpenFiles {
    private static final int SLOTS = 4096;

    /** A file whose changes inotify may miss, and its last status. */
    private record Polled(OpenFile file, FileStatus status) {}

    private final Share share;
    private final Nodes nodes;
    private final FolderWatch watch;
    private final OutdatedFiles outdated;
    private final boolean local;

    /** The handles that can read, by node ID. */
    private final Map<Integer, SequencedSet<Handle>> readers = new HashMap<>();

    private final Map<Integer, Polled> polled = new ConcurrentHashMap<>();

    /** The lengths that the guest has of the nodes that it has looked at last, and their IDs. */
    private final long[] lengths = new long[SLOTS];

    private final int[] ids = new int[SLOTS];

    OpenFiles(Share share, Nodes nodes, FolderWatch watch, OutdatedFiles outdated) {
        this.share = share;
        this.nodes = nodes;
        this.watch = watch;
        this.outdated = outdated;
        local = share.isLocal();
    }

    /** The guest is sent the length of a node. */
    void reported(int node, long length) {
        int id = nodes.id(node);
        ids[id % SLOTS] = id;
        lengths[id % SLOTS] = length;
    }

    /** The guest changes the length of a node to one that is not known here. */
    void resized(int node) {
        ids[nodes.id(node) % SLOTS] = 0;
    }

    /** The guest has written up to an offset, which it takes for the end if it has appended. */
    void written(Handle handle, long end, boolean appended) {
        int id = nodes.id(handle.node);
        if (ids[id % SLOTS] == id) {
            lengths[id % SLOTS] = Math.max(lengths[id % SLOTS], end);
        }
        // The event of an append by the host at the same moment is taken for the guest's own.
        if (appended && readers.containsKey(id) && handle.file().status().size() != end) {
            watch.outdate(id);
        }
    }

    /** The guest has written back pages of a mapping. */
    void wroteBack(Handle handle) {
        outdated.wroteBack(nodes.id(handle.node));
    }

    /** The guest has opened a file, which may have changed since the guest was sent its length. */
    void opened(Handle handle, FileStatus status) {
        int id = nodes.id(handle.node);
        if (addReader(handle, status) && ids[id % SLOTS] == id) {
            try {
                // Only a status from after the watch has begun leaves no gap.
                if (handle.file().status().size() != lengths[id % SLOTS]) {
                    watch.outdate(id);
                }
            } catch (LinuxException e) {
                // The guest's own read reports the error.
            }
        }
    }

    /** A restored guest has a file open, which may have changed since it was saved. */
    void reopened(Handle handle) {
        try {
            if (addReader(handle, handle.file().status())) {
                watch.outdate(nodes.id(handle.node));
            }
        } catch (ShareException | LinuxException e) {
            // It is stale.
        }
    }

    /** Returns true for the first handle that can read a regular file. */
    private boolean addReader(Handle handle, FileStatus status) {
        int id = nodes.id(handle.node);
        if (handle.access == O_WRONLY || status.type() != FileStatus.REGULAR || id == 0) {
            return false;
        }
        SequencedSet<Handle> handles = readers.computeIfAbsent(id, _ -> new LinkedHashSet<>());
        handles.add(handle);
        if (handles.size() > 1) {
            return false;
        }
        watch(id, handle.file(), status);
        return true;
    }

    private void watch(int id, OpenFile file, FileStatus status) {
        if (!watch.addFile(id, file) || !isLocal(file, status)) {
            polled.put(id, new Polled(file, status));
        }
    }

    private boolean isLocal(OpenFile file, FileStatus status) {
        if (status.device() == share.home()) {
            return local;
        }
        try (Entry entry = file.entry()) {
            return entry.fileSystem().isLocal();
        } catch (LinuxException e) {
            return false;
        }
    }

    /** Returns the file that the agent is to refresh; ESTALE if the guest has closed it. */
    OpenFile toRefresh(int id) {
        if (!(readers.get(id) instanceof SequencedSet<Handle> handles)) {
            throw new ShareException(ESTALE);
        }
        OpenFile file = handles.getFirst().file();
        watch(id, file, file.status());
        return file;
    }

    /** The guest is about to close a handle. */
    void closing(Handle handle) {
        int id = nodes.id(handle.node);
        if (!(readers.get(id) instanceof SequencedSet<Handle> handles) || !handles.remove(handle)) {
            return;
        }
        if (handles.isEmpty()) {
            readers.remove(id);
            polled.remove(id);
            watch.removeFile(id);
            outdated.remove(id);
        } else {
            OpenFile other = handles.getFirst().file();
            polled.computeIfPresent(id, (_, last) -> new Polled(other, last.status));
        }
    }

    /** Looks for the changes that inotify may have missed. Any thread may call. */
    void poll() {
        polled.forEach((id, last) -> {
            try {
                FileStatus now = last.file.status();
                if (now.size() != last.status.size()
                        || now.changed() != last.status.changed()
                        || now.changedNanos() != last.status.changedNanos()) {
                    polled.replace(id, last, new Polled(last.file, now));
                    watch.outdate(id);
                }
            } catch (LinuxException e) {
                // It was closed meanwhile, or the guest's own read reports the error.
            }
        });
    }

    void close() {
        polled.clear();
        outdated.clear();
    }
}
