package io.queztl.devices.virtio.fs;

/**
 * The numbers of FUSE 7.37, and of one later flag, from Linux's {@code include/uapi/linux/fuse.h}.
 * All is little-endian.
 *
 * <pre>
 *   request: length[4] opcode[4] unique[8] node[8] uid[4] gid[4] pid[4] unused[4] arguments
 *   reply:   length[4] -errno[4] unique[8] results
 * </pre>
 */
final class FuseLayout {
    static final int MAJOR = 7;
    static final int MINOR = 37;

    /** The version of Linux 5.4, the first with virtio-fs. */
    static final int OLDEST_MINOR = 31;

    static final int IN_HEADER = 40;
    static final int OUT_HEADER = 16;
    static final int ROOT_ID = 1;

    /** The size of {@code fuse_entry_out}. */
    static final int ENTRY_OUT = 128;

    /** The most data of a read or write, in pages of 4 KiB and in bytes. */
    static final int MAX_PAGES = 256;

    static final int MAX_DATA = MAX_PAGES << 12;

    /** The most bytes of an extended attribute, and of a list of their names. */
    static final int MAX_XATTR = 1 << 16;

    // Opcodes.
    static final int LOOKUP = 1, FORGET = 2, GETATTR = 3, SETATTR = 4, READLINK = 5, SYMLINK = 6;
    static final int MKNOD = 8, MKDIR = 9, UNLINK = 10, RMDIR = 11, RENAME = 12, LINK = 13;
    static final int OPEN = 14, READ = 15, WRITE = 16, STATFS = 17, RELEASE = 18, FSYNC = 20;
    static final int SETXATTR = 21, GETXATTR = 22, LISTXATTR = 23, REMOVEXATTR = 24;
    static final int FLUSH = 25, INIT = 26, OPENDIR = 27, READDIR = 28, RELEASEDIR = 29;
    static final int FSYNCDIR = 30, GETLK = 31, SETLK = 32, SETLKW = 33, CREATE = 35;
    static final int INTERRUPT = 36, DESTROY = 38, IOCTL = 39, BATCH_FORGET = 42, FALLOCATE = 43;
    static final int READDIRPLUS = 44, RENAME2 = 45, LSEEK = 46, SYNCFS = 50, TMPFILE = 51;

    // Flags of INIT.
    static final int ASYNC_READ = 1, POSIX_LOCKS = 1 << 1, BIG_WRITES = 1 << 5;
    static final int DONT_MASK = 1 << 6, POSIX_ACL = 1 << 20, SETXATTR_EXT = 1 << 29;
    static final int FLOCK_LOCKS = 1 << 10, AUTO_INVAL_DATA = 1 << 12;
    static final int DO_READDIRPLUS = 1 << 13, READDIRPLUS_AUTO = 1 << 14;
    static final int PARALLEL_DIROPS = 1 << 18, HAS_MAX_PAGES = 1 << 22;

    /**
     * The server clears set-ID bits. Without it, Linux asks for a file's capabilities before each
     * write.
     */
    static final int HANDLE_KILLPRIV_V2 = 1 << 28;

    /** A second word of flags follows. The device agrees only for {@link #DIRECT_IO_ALLOW_MMAP}. */
    static final int INIT_EXT = 1 << 30;

    /** In the second word, since Linux 6.6: a file with {@link #DIRECT_IO} can be mapped. */
    static final int DIRECT_IO_ALLOW_MMAP = 1 << 4;

    // What SETATTR sets.
    static final int SET_MODE = 1, SET_USER = 1 << 1, SET_GROUP = 1 << 2, SET_SIZE = 1 << 3;
    static final int SET_ACCESSED = 1 << 4, SET_MODIFIED = 1 << 5, SET_BY_HANDLE = 1 << 6;
    static final int SET_ACCESSED_NOW = 1 << 7, SET_MODIFIED_NOW = 1 << 8, KILL_SET_ID = 1 << 11;

    /** In the reply to OPEN: reads and writes bypass the guest's page cache. */
    static final int DIRECT_IO = 1;

    /** In the reply to OPEN: the cached pages of the file are current. */
    static final int KEEP_CACHE = 1 << 1;

    /** In the reply to OPEN: a close sends no FLUSH. */
    static final int NO_FLUSH = 1 << 5;

    /** In SETXATTR, with {@link #SETXATTR_EXT}. */
    static final int ACL_KILL_SET_GROUP_ID = 1;

    static final int GETATTR_BY_HANDLE = 1;
    static final int FSYNC_DATA_ONLY = 1;

    /** A write of pages that a mapping has changed. */
    static final int WRITE_CACHE = 1;

    /** In READ and WRITE. Linux names a lock owner only when it bypasses its page cache. */
    static final int HAS_LOCK_OWNER = 1 << 1;

    static final int WRITE_KILL_SET_ID = 1 << 2;

    // Locks: the flag of flock(2), and the types.
    static final int LOCK_FLOCK = 1;
    static final int F_RDLCK = 0, F_WRLCK = 1, F_UNLCK = 2;

    // Flags of open(2).
    static final int O_WRONLY = 1, O_RDWR = 2, O_ACCESS = 3;
    static final int O_EXCL = 0200, O_TRUNC = 01000, O_APPEND = 02000;

    private FuseLayout() {}
}
