package io.queztl.linux;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * A host folder and its subtree, for a client that must not escape from it: path lookup never
 * follows a symbolic link or {@code ..}, even during concurrent renames. Names and paths are bytes,
 * one per character.
 *
 * <p>The kernel resolves a path by {@code openat2(2)} with RESOLVE_BENEATH and RESOLVE_NO_SYMLINKS.
 * Where that call is unavailable (before Linux 5.6, or under a system call filter), the path is
 * resolved name by name with O_NOFOLLOW. The result is an {@link Entry} that refers to one file
 * whatever happens to its name; the file is not opened yet, so a lookup has no effect on a device
 * or FIFO.
 *
 * <p>A folder may be restricted to one file ({@link #ofFile}): then its other entries cannot be
 * found or listed, and the folder itself cannot be changed, not even through that file's name.
 */
public final class HostFolder implements AutoCloseable {
    /** No such file or directory. */
    public static final int ENOENT = 2;

    private static final int EAGAIN = 11;
    private static final int ENOSYS = 38;
    private static final int EPERM = 1;
    private static final int EXDEV = 18;
    private static final int ENOTDIR = 20;
    private static final int EINVAL = 22;
    private static final int MAX_PATH = 4095;
    private static final int MAX_NAME = 255;

    private static final int ENAMETOOLONG = 36;

    /** Before the name in {@code struct linux_dirent64}: inode, position, length, type. */
    private static final int ENTRY_HEADER = 19;

    private static final byte REGULAR_ENTRY = 8;

    private final int root;

    /** The one name that there is; null for all. */
    private final @Nullable String only;

    private final boolean byName;
    private volatile boolean noOpenat2;
    private final AtomicBoolean closed = new AtomicBoolean();

    private HostFolder(int root, @Nullable String only, boolean byName) {
        this.root = root;
        this.only = only;
        this.byName = byName;
    }

    /** True where these calls exist, which is on Linux. */
    public static boolean available() {
        return Mmap.available();
    }

    /**
     * The folder of that path, over symbolic links if there are any.
     *
     * @throws LinuxException if there is none, or the kernel refuses
     */
    public static HostFolder open(byte[] path) {
        return new HostFolder(openRoot(path), null, false);
    }

    /** Like {@link #open}, but without {@code openat2}; for tests. */
    public static HostFolder openByName(byte[] path) {
        return new HostFolder(openRoot(path), null, true);
    }

    /**
     * Opens a file's folder, restricted to that file or any that replaces it under its name.
     *
     * @param path names a regular file, possibly through symbolic links
     * @throws LinuxException if there is none, or the kernel refuses
     */
    public static HostFolder ofFile(byte[] path) {
        String real = realPath(path);
        int slash = real.lastIndexOf('/') + 1;
        byte[] folder = real.substring(0, slash).getBytes(StandardCharsets.ISO_8859_1);
        return new HostFolder(openRoot(folder), real.substring(slash), false);
    }

    /**
     * A folder or regular file beneath this folder, as {@link #open} or {@link #ofFile} give it.
     *
     * @param path as for {@link #find}
     */
    public HostFolder beneath(String path) {
        try (Entry found = find(path)) {
            if (found.status().type() == FileStatus.DIRECTORY) {
                return new HostFolder(FileCalls.duplicate(found.descriptor), only, byName);
            }
        }
        int slash = path.lastIndexOf('/');
        try (Entry parent = find(path.substring(0, Math.max(0, slash)))) {
            return new HostFolder(
                    FileCalls.duplicate(parent.descriptor), path.substring(slash + 1), byName);
        }
    }

    private static String realPath(byte[] path) {
        String bytes = new String(path, StandardCharsets.ISO_8859_1);
        int file = FileCalls.openat(FileCalls.AT_FDCWD, bytes, FileCalls.O_PATH, 0);
        try {
            if (FileCalls.status(file).type() != FileStatus.REGULAR) {
                throw new LinuxException("sharing a special file", EINVAL);
            }
            return FileCalls.path(file, MAX_PATH + 1);
        } finally {
            LibcFunction.close(file);
        }
    }

    /**
     * Returns an alias for a folder that is valid as long as this process runs; for names that the
     * JVM cannot represent because it decodes them.
     *
     * @throws LinuxException if there is none, or the kernel refuses
     */
    public static Path pathOf(byte[] path) {
        return Path.of("/proc/self/fd/" + openRoot(path));
    }

    private static int openRoot(byte[] path) {
        String bytes = new String(path, StandardCharsets.ISO_8859_1);
        return FileCalls.openat(
                FileCalls.AT_FDCWD, bytes, FileCalls.O_PATH | FileCalls.O_DIRECTORY, 0);
    }

    /** The effective user of this process. */
    public static int user() {
        return FileCalls.effectiveUser();
    }

    /** The effective group of this process. */
    public static int group() {
        return FileCalls.effectiveGroup();
    }

    /**
     * What is there, be it a symbolic link.
     *
     * @param path names with {@code /} between them; empty for the folder itself
     * @throws LinuxException if there is nothing, or a name before the last is no directory
     */
    public Entry find(String path) {
        if (path.length() > MAX_PATH) {
            throw new LinuxException("openat2", ENAMETOOLONG);
        }
        int flags = FileCalls.O_PATH | FileCalls.O_NOFOLLOW;
        if (path.isEmpty()) {
            return new Entry(FileCalls.openat(root, ".", flags, 0), only);
        }
        if (only != null) {
            return onlyFile(root, path, only);
        }
        if (!byName && !noOpenat2) {
            try {
                return new Entry(FileCalls.openBeneath(root, path, flags));
            } catch (LinuxException e) {
                switch (e.errno()) {
                    case ENOSYS, EPERM -> noOpenat2 = true;
                    // A concurrent rename may have made the kernel resolve ".." wrongly.
                    case EAGAIN, EXDEV -> {}
                    default -> throw e;
                }
            }
        }
        return new Entry(walk(path));
    }

    /**
     * Returns the path that the kernel has for a file now; null if that is not beneath this folder.
     * It is a hint: the caller must {@link #find} it, and compare.
     */
    public @Nullable String pathOf(Inode file) {
        try {
            String above = FileCalls.path(root, MAX_PATH + 1);
            String prefix = above.endsWith("/") ? above : above + "/";
            String path = FileCalls.path(file.descriptor, MAX_PATH + 1);
            return path.startsWith(prefix) ? path.substring(prefix.length()) : null;
        } catch (LinuxException e) {
            return null; // it is too long
        }
    }

    /** The name of the file if this is a folder of one file; else null. */
    public @Nullable String onlyName() {
        return only;
    }

    /** Returns the entry for calls that need an open file: the folder itself, or its only file. */
    public Entry findOpenable() {
        return find(only == null ? "" : only);
    }

    /** The file of a folder of one file. It may have become a folder, of which nothing is shown. */
    private static Entry onlyFile(int folder, String name, String only) {
        if (!name.equals(only)) {
            throw new LinuxException("openat", ENOENT);
        }
        Entry found =
                new Entry(
                        FileCalls.openat(folder, name, FileCalls.O_PATH | FileCalls.O_NOFOLLOW, 0));
        try {
            if (found.status().type() == FileStatus.REGULAR) {
                return found;
            }
        } catch (LinuxException e) {
            found.close();
            throw e;
        }
        found.close();
        throw new LinuxException("openat", ENOENT);
    }

    private int walk(String path) {
        int flags = FileCalls.O_PATH | FileCalls.O_NOFOLLOW;
        int at = root;
        for (String name : path.split("/", -1)) {
            if (name.isEmpty() || name.equals(".") || name.equals("..")) {
                leave(at);
                throw new LinuxException("openat", EINVAL);
            }
            int next;
            try {
                // On the descriptor of a symbolic link this is ENOTDIR.
                next = FileCalls.openat(at, name, flags, 0);
            } finally {
                leave(at);
            }
            at = next;
        }
        return at;
    }

    private void leave(int descriptor) {
        if (descriptor != root) {
            LibcFunction.close(descriptor);
        }
    }

    /** What has attributes: a name, or an open file, which may have none any more. */
    public abstract static sealed class Inode implements AutoCloseable {
        final int descriptor;

        /** If it is a folder of one file, the name of that. */
        final @Nullable String only;

        /** 0 until it is known. */
        private int type;

        private Inode(int descriptor, @Nullable String only) {
            this.descriptor = descriptor;
            this.only = only;
        }

        /** What it is. */
        public FileStatus status() {
            FileStatus status = FileCalls.status(descriptor);
            type = status.type();
            return status;
        }

        /** Its {@link FileStatus#type}, which never changes. */
        public int type() {
            return type != 0 ? type : status().type();
        }

        /** Sets the permissions. */
        public abstract void mode(int mode);

        /** Sets the length of a regular file. */
        public abstract void size(long bytes);

        /**
         * Sets the times of access and modification.
         *
         * @param secondsAndNanos four numbers, as for {@code utimensat(2)}
         */
        public void times(long[] secondsAndNanos) {
            checkWhole();
            FileCalls.times(descriptor, secondsAndNanos);
        }

        /** An extended attribute, a byte in each character; null if there is none. */
        public @Nullable String attribute(String name) {
            return only == null ? FileCalls.attribute(descriptor, name) : null;
        }

        /** The names of its extended attributes, which need no permission to read it. */
        public List<String> attributeNames() {
            return only == null ? FileCalls.attributeNames(descriptor) : List.of();
        }

        /** The extended attributes of the namespace {@code user}, by their full names. */
        public Map<String, String> userAttributes() {
            Map<String, String> all = new TreeMap<>();
            for (String name : attributeNames()) {
                if (name.startsWith("user.") && attribute(name) instanceof String value) {
                    all.put(name, value);
                }
            }
            return all;
        }

        /** Sets an extended attribute, or removes it. */
        public void attribute(String name, @Nullable String value) {
            if (value == null) {
                boolean _ = removeAttribute(name);
            } else {
                setAttribute(name, value, 0);
            }
        }

        /** Sets an extended attribute, with the flags of {@code setxattr(2)}. */
        public void setAttribute(String name, String value, int flags) {
            checkWhole();
            FileCalls.setAttribute(descriptor, name, value, flags);
        }

        /** Removes an extended attribute; returns false if there was none. */
        public boolean removeAttribute(String name) {
            checkWhole();
            return FileCalls.removeAttribute(descriptor, name);
        }

        /** Refuses to change a folder of one file. */
        void checkWhole() {
            if (only != null) {
                throw new LinuxException("changing the folder of a shared file", EPERM);
            }
        }

        @Override
        public abstract void close();
    }

    /** A file, directory, symbolic link or anything else with a name; not opened. */
    public static final class Entry extends Inode {
        private final AtomicBoolean closed = new AtomicBoolean();

        /** How many entries share the descriptor. */
        private final AtomicInteger users;

        private Entry(int descriptor) {
            this(descriptor, null);
        }

        private Entry(int descriptor, @Nullable String only) {
            this(descriptor, only, new AtomicInteger(1));
        }

        private Entry(int descriptor, @Nullable String only, AtomicInteger users) {
            super(descriptor, only);
            this.users = users;
        }

        /** The same file, to be closed separately. */
        public Entry duplicate() {
            if (closed.get()) {
                throw new IllegalStateException("the entry is closed");
            }
            users.incrementAndGet();
            return new Entry(descriptor, only, users);
        }

        /** Its file system. */
        public FileSystemStatus fileSystem() {
            return FileCalls.fileSystem(descriptor);
        }

        /** Where a symbolic link points to. */
        public String target() {
            return FileCalls.readlink(descriptor, MAX_PATH + 1);
        }

        /**
         * Opens it.
         *
         * @param flags access mode and, of the flags of {@code open(2)}, those that concern data
         * @throws LinuxException EINVAL if it is neither a regular file nor a directory
         */
        public OpenFile open(int flags) {
            int type = type();
            if (type != FileStatus.REGULAR && type != FileStatus.DIRECTORY) {
                throw new LinuxException("opening a special file", EINVAL);
            }
            int all =
                    only == null
                            ? flags | FileCalls.O_NOCTTY | FileCalls.O_NONBLOCK
                            : FileCalls.O_PATH; // what is to be seen of it is known
            // By the descriptor: that is the file that was looked at.
            return new OpenFile(
                    FileCalls.openat(FileCalls.AT_FDCWD, FileCalls.procPath(descriptor), all, 0),
                    only);
        }

        @Override
        public void mode(int mode) {
            checkWhole();
            if (type() == FileStatus.SYMBOLIC_LINK) {
                throw new LinuxException("chmod", EINVAL);
            }
            FileCalls.chmod(descriptor, mode);
        }

        @Override
        public void size(long bytes) {
            if (type() != FileStatus.REGULAR) {
                throw new LinuxException("truncate", EINVAL);
            }
            FileCalls.truncate(descriptor, bytes);
        }

        // ---- of a directory

        /** Makes a regular file that was not there, and opens it. */
        public OpenFile create(String name, int flags, int mode) {
            checkWhole();
            return new OpenFile(
                    FileCalls.openat(
                            descriptor,
                            checked(name),
                            flags
                                    | FileCalls.O_CREAT
                                    | FileCalls.O_EXCL
                                    | FileCalls.O_NOFOLLOW
                                    | FileCalls.O_NOCTTY
                                    | FileCalls.O_NONBLOCK,
                            mode),
                    null);
        }

        /** What is there, be it a symbolic link. */
        public Entry find(String name) {
            if (only != null) {
                return onlyFile(descriptor, name, only);
            }
            return new Entry(
                    FileCalls.openat(
                            descriptor, checked(name), FileCalls.O_PATH | FileCalls.O_NOFOLLOW, 0));
        }

        /** Like {@link #find}, without the cost of an exception for a name that is missing. */
        public Optional<Entry> findIfAny(String name) {
            if (only != null) {
                return name.equals(only) ? Optional.of(find(name)) : Optional.empty();
            }
            long found =
                    FileCalls.tryOpenat(
                            descriptor, checked(name), FileCalls.O_PATH | FileCalls.O_NOFOLLOW, 0);
            return found == -ENOENT
                    ? Optional.empty()
                    : Optional.of(new Entry((int) LibcFunction.checked("openat", found)));
        }

        /** The status of what {@link #find} would return; null after any failure. */
        public @Nullable FileStatus statusIfAny(String name) {
            return only == null ? FileCalls.statusIfAny(descriptor, checked(name)) : null;
        }

        /** Makes a directory. */
        public void mkdir(String name, int mode) {
            checkWhole();
            FileCalls.mkdir(descriptor, checked(name), mode);
        }

        /** Makes a symbolic link. */
        public void symlink(String name, String target) {
            checkWhole();
            FileCalls.symlink(target, descriptor, checked(name));
        }

        /** Gives a file another name; a symbolic link is itself linked. */
        public void link(String name, Entry newFolder, String newName) {
            checkWhole();
            newFolder.checkWhole();
            FileCalls.link(descriptor, checked(name), newFolder.descriptor, checked(newName));
        }

        /** Renames, over what has the new name. */
        public void rename(String name, Entry newFolder, String newName) {
            checkWhole();
            newFolder.checkWhole();
            FileCalls.rename(descriptor, checked(name), newFolder.descriptor, checked(newName));
        }

        /** Removes a name. */
        public void unlink(String name, boolean directory) {
            checkWhole();
            FileCalls.unlink(descriptor, checked(name), directory);
        }

        /** One name, that is not a way to somewhere else. */
        static String checked(String name) {
            if (name.isEmpty()
                    || name.equals(".")
                    || name.equals("..")
                    || name.indexOf('/') >= 0
                    || name.indexOf('\0') >= 0) {
                throw new LinuxException("a name", EINVAL);
            }
            if (name.length() > MAX_NAME) {
                throw new LinuxException("a name", ENAMETOOLONG);
            }
            return name;
        }

        @Override
        public void close() {
            if (closed.compareAndSet(false, true) && users.decrementAndGet() == 0) {
                LibcFunction.close(descriptor);
            }
        }
    }

    /** A regular file or a directory that is open. */
    public static final class OpenFile extends Inode {
        private final HostFile data;
        private boolean appends;

        OpenFile(int descriptor, @Nullable String only) {
            super(descriptor, only);
            data = HostFile.adopt(descriptor);
        }

        /** The file itself, whatever its name is by now, or if it has none. */
        public Entry entry() {
            return new Entry(
                    FileCalls.openat(
                            FileCalls.AT_FDCWD,
                            FileCalls.procPath(descriptor),
                            FileCalls.O_PATH,
                            0),
                    only);
        }

        /** Has writes go to the end of the file, wherever that is by then, or where they say. */
        public void appending(boolean on) {
            if (on != appends) {
                FileCalls.flags(descriptor, on ? FileCalls.O_APPEND : 0);
                appends = on;
            }
        }

        /** For reading and writing. */
        public HostFile data() {
            return data;
        }

        @Override
        public void mode(int mode) {
            checkWhole();
            FileCalls.fchmod(descriptor, mode);
        }

        @Override
        public void size(long bytes) {
            FileCalls.ftruncate(descriptor, bytes);
        }

        /** Makes it durable, with all its attributes or only those that its data need. */
        public void sync(boolean dataOnly) {
            FileCalls.sync(descriptor, dataOnly);
        }

        /**
         * Reads a directory.
         *
         * @param position 0 for its begin, or one that came with an entry
         * @param bytes the size of the answer in the form of {@code getdents64(2)}; empty at the
         *     end
         * @throws LinuxException ENOTDIR if it is none, EINVAL if no entry fits
         */
        public byte[] entries(long position, int bytes) {
            if (type() != FileStatus.DIRECTORY) {
                throw new LinuxException("getdents64", ENOTDIR);
            }
            if (only != null) {
                return position == 0 ? onlyEntry(only) : new byte[0];
            }
            FileCalls.seek(descriptor, position);
            return FileCalls.entries(descriptor, bytes);
        }

        /** The one entry of a folder of one file, as the kernel would write it. */
        private byte[] onlyEntry(String name) {
            long inode;
            try (Entry file = onlyFile(descriptor, name, name)) {
                inode = file.status().inode();
            } catch (LinuxException e) {
                return new byte[0]; // it is gone
            }
            byte[] bytes = name.getBytes(StandardCharsets.ISO_8859_1);
            int length = ENTRY_HEADER + bytes.length + 1;
            return ByteBuffer.allocate(length)
                    .order(ByteOrder.nativeOrder())
                    .putLong(inode)
                    .putLong(1)
                    .putShort((short) length)
                    .put(REGULAR_ENTRY)
                    .put(bytes)
                    .array();
        }

        @Override
        public void close() {
            data.close();
        }
    }

    @Override
    public void close() {
        if (closed.compareAndSet(false, true)) {
            LibcFunction.close(root);
        }
    }
}
