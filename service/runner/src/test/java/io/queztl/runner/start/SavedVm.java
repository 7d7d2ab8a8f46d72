package io.queztl.runner.start;

import io.queztl.store.snapshot.SnapshotArchive;
import io.queztl.store.snapshot.SnapshotManifest;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.Objects;

/**
 * Snapshots that were exported by the Queztl that first had their version. What is in them must be
 * restored for good.
 */
final class SavedVm {
    /**
     * A VM with most devices. Its kernel is a few instructions behind a multiboot header: it raises
     * DTR on COM1, polls for a byte, writes that back, and 21 to port 0xf4, which ends it with 43.
     */
    static final String VERSION_1 = "snapshot-1.tar.zst";

    /**
     * What has changed since an earlier snapshot: the kernel does the same, and counts in its
     * memory meanwhile.
     */
    static final String VERSION_2 = "snapshot-2.tar.zst";

    private SavedVm() {}

    /** Unpacks one into a folder that does not exist yet. */
    static Path unpack(String resource, Path folder) throws IOException {
        try (InputStream in =
                Objects.requireNonNull(SavedVm.class.getResourceAsStream(resource), resource)) {
            SnapshotArchive.read(in, folder, SnapshotManifest.MAX_BYTES, name -> Long.MAX_VALUE);
            return folder;
        }
    }
}
