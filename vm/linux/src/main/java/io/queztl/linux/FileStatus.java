package io.queztl.linux;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;

/**
 * What {@code statx(2)} says of a file.
 *
 * @param mode type and permissions, as in {@code st_mode}
 * @param device of the file system: major in the upper half, minor in the lower
 * @param specialDevice of a device node, likewise
 * @param modifiedNanos nanoseconds within {@code modified}, which is in seconds; so the others
 * @param born the time of its creation in nanoseconds; 0 if the file system keeps none
 * @param mount the ID of the mount through which it was reached; 0 before Linux 5.8
 */
public record FileStatus(
        int mode,
        int user,
        int group,
        int links,
        long inode,
        long size,
        long blocks,
        int blockSize,
        long device,
        long specialDevice,
        long accessed,
        int accessedNanos,
        long modified,
        int modifiedNanos,
        long changed,
        int changedNanos,
        long born,
        long mount) {
    private static final int STATX_BTIME = 0x800, STATX_MNT_ID = 0x1000;

    /** With STATX_BASIC_STATS. */
    static final int MASK = 0x7ff | STATX_BTIME | STATX_MNT_ID;

    private static final int TYPE = 0170000;

    /** More than a tick of the clock that the host's kernel takes file times from. */
    private static final long TICK_MILLIS = 20;

    /** The tick for file systems whose timestamps have a resolution of one or two seconds. */
    private static final long COARSE_TICK_MILLIS = 2_000;

    /** {@code S_IFREG}. */
    public static final int REGULAR = 0100000;

    /** {@code S_IFDIR}. */
    public static final int DIRECTORY = 0040000;

    /** {@code S_IFLNK}. */
    public static final int SYMBOLIC_LINK = 0120000;

    /** One of the constants, or what {@code S_IFMT} leaves of another. */
    public int type() {
        return mode & TYPE;
    }

    /** Whether another change of the file could still get the same change time. */
    public boolean changedRecently() {
        long age = System.currentTimeMillis() - changed * 1000 - changedNanos / 1_000_000;
        return Math.abs(age) < (changedNanos == 0 ? COARSE_TICK_MILLIS : TICK_MILLIS);
    }

    static FileStatus of(ByteBuffer s) {
        return new FileStatus(
                s.getShort(28) & 0xffff,
                s.getInt(20),
                s.getInt(24),
                s.getInt(16),
                s.getLong(32),
                s.getLong(40),
                s.getLong(48),
                s.getInt(4),
                device(s, 136),
                device(s, 128),
                s.getLong(64),
                s.getInt(72),
                s.getLong(112),
                s.getInt(120),
                s.getLong(96),
                s.getInt(104),
                (s.getInt(0) & STATX_BTIME) == 0 ? 0 : s.getLong(80) * 1_000_000_000 + s.getInt(88),
                (s.getInt(0) & STATX_MNT_ID) == 0 ? 0 : s.getLong(144));
    }

    private static long device(ByteBuffer s, int offset) {
        return (long) s.getInt(offset) << 32 | Integer.toUnsignedLong(s.getInt(offset + 4));
    }

    /** Returns the disk space of a file, which need not be readable; 0 if it is missing. */
    public static long allocatedBytes(Path file) {
        String bytes =
                new String(
                        file.toString().getBytes(StandardCharsets.UTF_8),
                        StandardCharsets.ISO_8859_1);
        int descriptor = (int) FileCalls.tryOpenat(FileCalls.AT_FDCWD, bytes, FileCalls.O_PATH, 0);
        if (descriptor < 0) {
            return 0;
        }
        try {
            return FileCalls.status(descriptor).blocks() * 512;
        } finally {
            LibcFunction.close(descriptor);
        }
    }
}
