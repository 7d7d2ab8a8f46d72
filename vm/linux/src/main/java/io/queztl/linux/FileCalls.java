package io.queztl.linux;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** System calls on files by their descriptors, for {@link HostFolder} and what it opens. */
final class FileCalls {
    static final int O_WRONLY = 1;
    static final int O_RDWR = 2;
    static final int O_CREAT = 0100;
    static final int O_EXCL = 0200;
    static final int O_NOCTTY = 0400;
    static final int O_APPEND = 02000;
    static final int O_NONBLOCK = 04000;
    static final int O_CLOEXEC = 02000000;
    static final int O_PATH = 010000000;
    private static final boolean ARM = System.getProperty("os.arch", "").equals("aarch64");
    static final int O_DIRECTORY = ARM ? 040000 : 0200000;
    static final int O_NOFOLLOW = ARM ? 0100000 : 0400000;

    static final int AT_FDCWD = -100;
    static final int AT_EMPTY_PATH = 0x1000;
    static final int AT_REMOVEDIR = 0x200;
    private static final int AT_SYMLINK_NOFOLLOW = 0x100;
    private static final int AT_NO_AUTOMOUNT = 0x800;

    private static final int ERANGE = 34;
    private static final int ENODATA = 61;
    private static final int EOPNOTSUPP = 95;
    private static final int SET_FLAGS = 4;
    private static final int DUPLICATE_CLOEXEC = 1030;

    /** This number is identical on all architectures that Java supports. */
    private static final long SYS_OPENAT2 = 437;

    /** The limit of a value, and of a file's list of names (xattr(7)). */
    private static final int XATTR_MAX = 1 << 16;

    private static final long RESOLVE_NO_MAGICLINKS = 2;
    private static final long RESOLVE_NO_SYMLINKS = 4;
    private static final long RESOLVE_BENEATH = 8;
    private static final int OPEN_HOW = 24;

    private static final LibcFunction OPENAT = LibcFunction.variadic("openat");
    private static final LibcFunction SYSCALL = LibcFunction.variadic("syscall");
    private static final LibcFunction FCNTL = LibcFunction.variadic("fcntl");
    private static final LibcFunction STATX = LibcFunction.systemCall("statx", 332, 291);
    private static final LibcFunction FSTATFS = LibcFunction.ofInt("fstatfs");
    private static final LibcFunction READLINKAT = LibcFunction.ofLong("readlinkat");
    private static final LibcFunction MKDIRAT = LibcFunction.ofInt("mkdirat");
    private static final LibcFunction SYMLINKAT = LibcFunction.ofInt("symlinkat");
    private static final LibcFunction LINKAT = LibcFunction.ofInt("linkat");
    private static final LibcFunction RENAMEAT = LibcFunction.ofInt("renameat");
    private static final LibcFunction UNLINKAT = LibcFunction.ofInt("unlinkat");
    private static final LibcFunction CHMOD = LibcFunction.ofInt("chmod");
    private static final LibcFunction TRUNCATE = LibcFunction.ofInt("truncate");
    private static final LibcFunction FTRUNCATE = LibcFunction.ofInt("ftruncate");
    private static final LibcFunction FCHMOD = LibcFunction.ofInt("fchmod");
    private static final LibcFunction UTIMENSAT = LibcFunction.ofInt("utimensat");
    private static final LibcFunction LSEEK = LibcFunction.ofLong("lseek");
    private static final LibcFunction FSYNC = LibcFunction.ofInt("fsync");
    private static final LibcFunction FDATASYNC = LibcFunction.ofInt("fdatasync");
    private static final LibcFunction GETEUID = LibcFunction.ofInt("geteuid");
    private static final LibcFunction GETEGID = LibcFunction.ofInt("getegid");
    private static final LibcFunction GETXATTR = LibcFunction.ofLong("getxattr");
    private static final LibcFunction LISTXATTR = LibcFunction.ofLong("listxattr");
    private static final LibcFunction SETXATTR = LibcFunction.ofInt("setxattr");
    private static final LibcFunction REMOVEXATTR = LibcFunction.ofInt("removexattr");
    private static final LibcFunction GETDENTS = LibcFunction.systemCall("getdents64", 217, 61);

    private FileCalls() {}

    /** The address of a C string whose bytes are the characters, each below 256. */
    private static long text(Arena arena, String bytes) {
        return arena.allocateFrom(bytes, StandardCharsets.ISO_8859_1).address();
    }

    static int openat(int folder, String name, int flags, int mode) {
        return (int) LibcFunction.checked("openat", tryOpenat(folder, name, flags, mode));
    }

    /** Returns a descriptor, or minus errno. */
    static long tryOpenat(int folder, String name, int flags, int mode) {
        return OPENAT.result(folder, CallBuffer.take().text(name), flags | O_CLOEXEC, mode);
    }

    /** Opens a path beneath a folder that goes over no symbolic link. */
    static int openBeneath(int folder, String path, int flags) {
        CallBuffer buffer = CallBuffer.take();
        buffer.bytes.putLong(0, flags | O_CLOEXEC).putLong(8, 0);
        buffer.bytes.putLong(16, RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS | RESOLVE_NO_MAGICLINKS);
        return (int)
                SYSCALL.call(
                        "openat2",
                        SYS_OPENAT2,
                        folder,
                        buffer.text(path),
                        buffer.address,
                        OPEN_HOW);
    }

    static FileStatus status(int descriptor) {
        CallBuffer buffer = CallBuffer.take();
        STATX.call(descriptor, buffer.text(""), AT_EMPTY_PATH, FileStatus.MASK, buffer.address);
        return FileStatus.of(buffer.bytes);
    }

    /** The status of a name, be it a symbolic link; null after any failure. */
    static @Nullable FileStatus statusIfAny(int folder, String name) {
        CallBuffer buffer = CallBuffer.take();
        long path = buffer.text(name);
        int flags = AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT;
        return STATX.result(folder, path, flags, FileStatus.MASK, buffer.address) < 0
                ? null
                : FileStatus.of(buffer.bytes);
    }

    static FileSystemStatus fileSystem(int descriptor) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment buffer = arena.allocate(FileSystemStatus.BYTES, 8);
            FSTATFS.call(descriptor, buffer.address());
            return FileSystemStatus.of(buffer);
        }
    }

    static String readlink(int descriptor, int limit) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment buffer = arena.allocate(limit);
            long n = READLINKAT.call(descriptor, text(arena, ""), buffer.address(), limit);
            return string(buffer, n);
        }
    }

    private static String string(MemorySegment buffer, long bytes) {
        return new String(
                buffer.asSlice(0, bytes).toArray(ValueLayout.JAVA_BYTE),
                StandardCharsets.ISO_8859_1);
    }

    static void mkdir(int folder, String name, int mode) {
        MKDIRAT.call(folder, CallBuffer.take().text(name), mode);
    }

    static void symlink(String target, int folder, String name) {
        CallBuffer buffer = CallBuffer.take();
        SYMLINKAT.call(buffer.text(target), folder, buffer.text(name));
    }

    static void link(int folder, String name, int newFolder, String newName) {
        CallBuffer buffer = CallBuffer.take();
        LINKAT.call(folder, buffer.text(name), newFolder, buffer.text(newName), 0);
    }

    static void rename(int folder, String name, int newFolder, String newName) {
        CallBuffer buffer = CallBuffer.take();
        RENAMEAT.call(folder, buffer.text(name), newFolder, buffer.text(newName));
    }

    static void unlink(int folder, String name, boolean directory) {
        UNLINKAT.call(folder, CallBuffer.take().text(name), directory ? AT_REMOVEDIR : 0);
    }

    /** The name of an open descriptor, whatever its file is called: follows no name of that. */
    static String procPath(int descriptor) {
        return "/proc/self/fd/" + descriptor;
    }

    static void chmod(int descriptor, int mode) {
        CHMOD.call(CallBuffer.take().text(procPath(descriptor)), mode);
    }

    static void fchmod(int descriptor, int mode) {
        FCHMOD.call(descriptor, mode);
    }

    static void truncate(int descriptor, long size) {
        TRUNCATE.call(CallBuffer.take().text(procPath(descriptor)), size);
    }

    static void ftruncate(int descriptor, long size) {
        FTRUNCATE.call(descriptor, size);
    }

    static void times(int descriptor, long[] secondsAndNanos) {
        CallBuffer buffer = CallBuffer.take();
        for (int i = 0; i < secondsAndNanos.length; i++) {
            buffer.bytes.putLong(i * Long.BYTES, secondsAndNanos[i]);
        }
        UTIMENSAT.call(AT_FDCWD, buffer.text(procPath(descriptor)), buffer.address, 0);
    }

    /** An extended attribute, or null if there is none. */
    static @Nullable String attribute(int descriptor, String name) {
        CallBuffer buffer = CallBuffer.take();
        long file = buffer.text(procPath(descriptor));
        long attribute = buffer.text(name);
        long n = GETXATTR.result(file, attribute, buffer.address, CallBuffer.STRUCTURE_BYTES);
        if (n == -ERANGE) {
            try (Arena arena = Arena.ofConfined()) {
                MemorySegment value = arena.allocate(XATTR_MAX);
                return string(value, GETXATTR.call(file, attribute, value.address(), XATTR_MAX));
            }
        }
        return n == -ENODATA || n == -EOPNOTSUPP
                ? null
                : buffer.result((int) LibcFunction.checked("getxattr", n));
    }

    /** The names of the extended attributes; none if the host keeps none. */
    static List<String> attributeNames(int descriptor) {
        CallBuffer buffer = CallBuffer.take();
        long file = buffer.text(procPath(descriptor));
        long n = LISTXATTR.result(file, buffer.address, CallBuffer.STRUCTURE_BYTES);
        String names = buffer.result((int) Math.max(0, n));
        if (n == -ERANGE) {
            try (Arena arena = Arena.ofConfined()) {
                MemorySegment all = arena.allocate(XATTR_MAX);
                names = string(all, LISTXATTR.call(file, all.address(), XATTR_MAX));
            }
        }
        return names.isEmpty() ? List.of() : List.of(names.split("\0", 0));
    }

    static void setAttribute(int descriptor, String name, String value, int flags) {
        try (Arena arena = Arena.ofConfined()) {
            long file = text(arena, procPath(descriptor));
            SETXATTR.call(file, text(arena, name), text(arena, value), value.length(), flags);
        }
    }

    /** Returns false if there was none. */
    static boolean removeAttribute(int descriptor, String name) {
        try (Arena arena = Arena.ofConfined()) {
            long file = text(arena, procPath(descriptor));
            long result = REMOVEXATTR.result(file, text(arena, name));
            return result != -ENODATA && LibcFunction.checked("removexattr", result) == 0;
        }
    }

    /** The path that an open file has now; the kernel appends " (deleted)" if it has none. */
    static String path(int descriptor, int limit) {
        int link = openat(AT_FDCWD, procPath(descriptor), O_PATH | O_NOFOLLOW, 0);
        try {
            return readlink(link, limit);
        } finally {
            LibcFunction.close(link);
        }
    }

    /** Another descriptor of the same open file. */
    static int duplicate(int descriptor) {
        return (int) FCNTL.call(descriptor, DUPLICATE_CLOEXEC, 0);
    }

    /** Sets those flags of an open file that can be changed. */
    static void flags(int descriptor, int flags) {
        FCNTL.call(descriptor, SET_FLAGS, flags);
    }

    static void seek(int descriptor, long position) {
        LSEEK.call(descriptor, position, 0);
    }

    static void sync(int descriptor, boolean dataOnly) {
        (dataOnly ? FDATASYNC : FSYNC).call(descriptor);
    }

    /** Entries of a directory from its position on, as the kernel gives them; empty at the end. */
    static byte[] entries(int descriptor, int bytes) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment buffer = arena.allocate(bytes, 8);
            long n = GETDENTS.call(descriptor, buffer.address(), bytes);
            return buffer.asSlice(0, n).toArray(ValueLayout.JAVA_BYTE);
        }
    }

    static int effectiveUser() {
        return (int) GETEUID.once();
    }

    static int effectiveGroup() {
        return (int) GETEGID.once();
    }
}
