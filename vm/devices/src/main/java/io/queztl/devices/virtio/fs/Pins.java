package io.queztl.devices.virtio.fs;

import io.queztl.devices.share.Share;
import io.queztl.linux.FileStatus;
import io.queztl.linux.HostFolder.Entry;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import org.jspecify.annotations.Nullable;

/**
 * Descriptors of the nodes that the guest has used last. That of a directory tells where the host
 * has moved it. That of another file serves the requests that follow its lookup, even if the host
 * replaces it in between.
 */
final class Pins {
    private static final int MOST_LASTING = Math.min(1024, Share.MAX_OPEN / 16);
    private static final int MOST_BRIEF = Math.min(32, MOST_LASTING);

    /** A pinned file keeps its space after it is deleted, until {@link #releaseDeleted}. */
    private static final long LARGEST_FILE = 16 << 20;

    private final SequencedMap<Integer, Entry> lasting = new LinkedHashMap<>(16, 0.75f, true);
    private final SequencedMap<Integer, Entry> brief = new LinkedHashMap<>(16, 0.75f, true);
    private final Share share;
    private List<Entry> deleted = List.of();

    /** On NFS a file that is open cannot be deleted properly; a single file goes by its name. */
    private final boolean pinsFiles;

    Pins(Share share) {
        this.share = share;
        pinsFiles = share.isLocal() && share.folder().onlyName() == null;
    }

    /** Null if the node is not pinned. The caller must not close it. */
    @Nullable Entry get(int node) {
        return brief.get(node) instanceof Entry file ? file : lasting.get(node);
    }

    /**
     * Pins a node, unless that would keep the host from unmounting something beneath the folder.
     */
    void add(int node, Entry file, FileStatus status) {
        boolean directory = status.type() == FileStatus.DIRECTORY;
        if (get(node) == null
                && !share.isOnOtherMount(status)
                && (directory || pinsFiles && status.size() <= LARGEST_FILE)) {
            put(
                    directory ? lasting : brief,
                    directory ? MOST_LASTING : MOST_BRIEF,
                    node,
                    file.duplicate());
        }
    }

    /**
     * The guest has deleted a file. An empty one may be a FIFO or socket, which it uses without a
     * handle.
     */
    void deleted(int node, FileStatus status) {
        if (status.size() == 0 && brief.remove(node) instanceof Entry file) {
            put(lasting, MOST_LASTING, node, file);
        }
    }

    private static void put(SequencedMap<Integer, Entry> pins, int most, int node, Entry file) {
        pins.put(node, file);
        if (pins.size() > most) {
            pins.pollFirstEntry().getValue().close();
        }
    }

    /**
     * Releases the files that were deleted already at the previous call, and so frees their space.
     */
    void releaseDeleted() {
        List<Entry> earlier = deleted;
        deleted = new ArrayList<>();
        for (Iterator<Entry> files = brief.values().iterator(); files.hasNext(); ) {
            Entry file = files.next();
            if (earlier.contains(file)) {
                files.remove();
                file.close();
            } else if (file.status().links() == 0) {
                deleted.add(file);
            }
        }
    }

    void remove(int node) {
        if (brief.remove(node) instanceof Entry file) {
            file.close();
        }
        if (lasting.remove(node) instanceof Entry directory) {
            directory.close();
        }
    }

    void clear() {
        brief.values().forEach(Entry::close);
        lasting.values().forEach(Entry::close);
        brief.clear();
        lasting.clear();
    }
}
