package io.queztl.linux;

import java.lang.foreign.MemorySegment;
import java.util.Set;

/**
 * What {@code fstatfs(2)} says of a file system.
 *
 * @param type its magic number
 * @param blockSize in bytes; the next three count such blocks
 * @param available blocks that are free for this user
 * @param files inodes there can be; {@code freeFiles} there still can be
 * @param nameLength the longest name, in bytes
 */
public record FileSystemStatus(
        long type,
        long blockSize,
        long blocks,
        long free,
        long available,
        long files,
        long freeFiles,
        long nameLength) {
    static final int BYTES = 120;

    private static final long OVERLAY = 0x794c_7630L;
    private static final long TMPFS = 0x0102_1994L;

    /** The magic numbers of ext4, XFS, Btrfs, F2FS, ZFS, tmpfs and overlayfs; see statfs(2). */
    private static final Set<Long> LOCAL =
            Set.of(0xef53L, 0x5846_5342L, 0x9123_683eL, 0xf2f5_2010L, 0x2fc1_2fc1L, TMPFS, OVERLAY);

    /** Whether it is known to need neither a network nor another process. */
    public boolean isLocal() {
        return LOCAL.contains(type);
    }

    /** Whether it is tmpfs, which never writes pages back. */
    public boolean isInMemory() {
        return type == TMPFS;
    }

    /** Whether it is overlayfs, where the first change of a file makes a copy of it. */
    public boolean isOverlay() {
        return type == OVERLAY;
    }

    static FileSystemStatus of(MemorySegment s) {
        return new FileSystemStatus(
                s.get(Libc.LONG, 0),
                s.get(Libc.LONG, 8),
                s.get(Libc.LONG, 16),
                s.get(Libc.LONG, 24),
                s.get(Libc.LONG, 32),
                s.get(Libc.LONG, 40),
                s.get(Libc.LONG, 48),
                s.get(Libc.LONG, 64));
    }
}
