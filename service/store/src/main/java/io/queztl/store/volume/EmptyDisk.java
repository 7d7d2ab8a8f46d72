package io.queztl.store.volume;

import io.queztl.images.ext4.Ext4Writer;
import io.queztl.images.tree.FileTree;
import io.queztl.images.tree.Spool;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Arrays;
import java.util.Objects;
import java.util.UUID;

/** Writes the disk of a new disk volume. */
public final class EmptyDisk {
    private static final int SUPERBLOCK = 1024;

    /** Of {@code s_mnt_count}, which has two bytes. */
    private static final int MOUNT_COUNT = SUPERBLOCK + 0x34;

    private EmptyDisk() {}

    /**
     * Whether a raw image has no partition table, and has not been mounted for writing; false if it
     * cannot be read.
     */
    public static boolean isUnused(Path file) {
        try (InputStream in = Files.newInputStream(file)) {
            byte[] start = in.readNBytes(MOUNT_COUNT + 2);
            return start.length == MOUNT_COUNT + 2
                    && Arrays.equals(start, 0, SUPERBLOCK, new byte[SUPERBLOCK], 0, SUPERBLOCK)
                    && (start[MOUNT_COUNT] | start[MOUNT_COUNT + 1]) == 0;
        } catch (IOException e) {
            return false; // Opening it as a disk reports that.
        }
    }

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
