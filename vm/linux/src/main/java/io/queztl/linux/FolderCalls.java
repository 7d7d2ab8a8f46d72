package io.queztl.linux;

import io.queztl.linux.HostFolder.Entry;
import io.queztl.linux.HostFolder.OpenFile;
import java.lang.foreign.Arena;
import java.nio.charset.StandardCharsets;

/**
 * Operations beneath a {@link HostFolder} that are Linux's own, and that a file system may refuse.
 * They are as confined as its other operations, and throw {@link LinuxException}.
 */
public final class FolderCalls {
    /** {@link #rename}: fails if the new name exists. */
    public static final int RENAME_NOREPLACE = 1;

    /** {@link #rename}: the two files take each other's name. */
    public static final int RENAME_EXCHANGE = 2;

    private static final int O_TMPFILE = 020000000 | FileCalls.O_DIRECTORY;
    private static final int AT_SYMLINK_FOLLOW = 0x400;
    private static final int EINVAL = 22;
    private static final long SYS_RENAMEAT2 =
            System.getProperty("os.arch", "").equals("aarch64") ? 276 : 316;

    private static final LibcFunction SYSCALL = LibcFunction.variadic("syscall");
    private static final LibcFunction LINKAT = LibcFunction.ofInt("linkat");
    private static final LibcFunction FALLOCATE = LibcFunction.ofInt("fallocate");
    private static final LibcFunction LSEEK = LibcFunction.ofLong("lseek");
    private static final LibcFunction SYNCFS = LibcFunction.ofInt("syncfs");

    private FolderCalls() {}

    private static long text(Arena arena, String bytes) {
        return arena.allocateFrom(bytes, StandardCharsets.ISO_8859_1).address();
    }

    /** {@code renameat2(2)} with one of the two flags. */
    public static void rename(Entry from, String name, Entry to, String newName, int flag) {
        from.checkWhole();
        to.checkWhole();
        if (flag != RENAME_NOREPLACE && flag != RENAME_EXCHANGE) {
            throw new LinuxException("renameat2", EINVAL); // a whiteout would be a device node
        }
        try (Arena arena = Arena.ofConfined()) {
            SYSCALL.call(
                    "renameat2",
                    SYS_RENAMEAT2,
                    from.descriptor,
                    text(arena, Entry.checked(name)),
                    to.descriptor,
                    text(arena, Entry.checked(newName)),
                    flag);
        }
    }

    /** Makes a regular file without a name in a directory, and opens it. */
    public static OpenFile createUnnamed(Entry directory, int flags, int mode) {
        directory.checkWhole();
        return new OpenFile(
                FileCalls.openat(directory.descriptor, ".", flags | O_TMPFILE, mode), null);
    }

    /** Makes a regular file without a name in the host's memory, and opens it. */
    public static OpenFile createInMemory() {
        try (Memfd file = Memfd.create("queztl-share", 0)) {
            return new OpenFile(FileCalls.duplicate(file.descriptor()), null);
        }
    }

    /** Gives a file another name, or one of {@link #createUnnamed} its first. */
    public static void link(HostFolder.Inode file, Entry directory, String name) {
        file.checkWhole();
        directory.checkWhole();
        try (Arena arena = Arena.ofConfined()) {
            LINKAT.call(
                    FileCalls.AT_FDCWD,
                    text(arena, FileCalls.procPath(file.descriptor)),
                    directory.descriptor,
                    text(arena, Entry.checked(name)),
                    AT_SYMLINK_FOLLOW);
        }
    }

    /** {@code fallocate(2)}. */
    public static void allocate(OpenFile file, int mode, long offset, long bytes) {
        FALLOCATE.call(file.descriptor, mode, offset, bytes);
    }

    /** {@code lseek(2)}, for SEEK_DATA and SEEK_HOLE. */
    public static long seek(OpenFile file, long offset, int whence) {
        return LSEEK.call(file.descriptor, offset, whence);
    }

    /** Makes all of the file system that a file is on durable. */
    public static void syncFileSystem(OpenFile file) {
        SYNCFS.call(file.descriptor);
    }
}
