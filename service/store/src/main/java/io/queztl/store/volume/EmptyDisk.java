package io.queztl.store.volume;

import io.queztl.images.ext4.Ext4Writer;
import io.queztl.images.tree.FileTree;
import io.queztl.images.tree.Spool;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Objects;
import java.util.UUID;

/** Writes the disk of a new disk volume. */
public final class EmptyDisk {
    private EmptyDisk() {}

    /** Writes an empty ext4 file system into a new, sparse raw image. */
    public static void write(Path file, long bytes) throws IOException {
        long now = Instant.now().getEpochSecond();
        try (Spool spool = Spool.in(Objects.requireNonNull(file.getParent()), 0)) {
            FileTree tree = new FileTree(spool);
            tree.root().changed(now, 0);
            Ext4Writer.write(tree, file, bytes, UUID.randomUUID(), "volume", now);
        }
    }
}
