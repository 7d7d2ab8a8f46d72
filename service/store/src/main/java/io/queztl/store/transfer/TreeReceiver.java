package io.queztl.store.transfer;

import static io.queztl.store.transfer.TreeMessage.BLOCK;

import io.queztl.linux.DataMap;
import io.queztl.linux.FileStatus;
import io.queztl.linux.HostFile;
import io.queztl.linux.HostFolder;
import io.queztl.linux.LinuxException;
import io.queztl.linux.SparseCopy;
import io.queztl.store.transfer.TreeMessage.Kind;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Applies the messages of a {@link TreeSender} or {@link FileSender} to a folder. The messages are
 * untrusted: no path leads out of the folder or through a symbolic link, and no file gets a set-id
 * bit. One thread uses an instance at a time.
 */
public final class TreeReceiver implements AutoCloseable {
    private static final int WRITE_ONLY = 1;
    private static final int PERMISSIONS = 01777;
    private static final int OWNER_ALL = 0700;
    private static final int OWNER_READS_WRITES = 0600;
    private static final int EEXIST = 17;
    private static final int ENOTDIR = 20;
    private static final int EACCES = 13;
    private static final long NANOS = 1_000_000_000;
    private static final int MAX_ATTRIBUTES = 1024;

    /** Beyond this many unsynced files, they are synced early, to bound the memory. */
    private static final int MAX_UNSYNCED = 10_000;

    private final Path path;
    private final HostFolder root;
    private final @Nullable Predicate<String> files;
    private final MemorySegment buffer = Arena.ofAuto().allocate(BLOCK);
    private final Map<String, String> attributes = new HashMap<>();
    private final Set<String> unsynced = new HashSet<>();
    private HostFolder.@Nullable OpenFile open;
    private String openPath = "";
    private long openSize;

    /** Whether the open file is new, so that its holes can stay. */
    private boolean blank;

    private DataMap written = new DataMap();
    private boolean storesMaps;

    private TreeReceiver(Path folder, @Nullable Predicate<String> files) throws IOException {
        path = folder;
        this.files = files;
        try {
            root = HostFolder.open(FileSender.bytes(folder));
        } catch (LinuxException e) {
            throw new IOException("cannot open %s: %s".formatted(folder, e.getMessage()), e);
        }
    }

    /** Returns the receiver for a {@link TreeSender}; the folder is empty or has earlier rounds. */
    public static TreeReceiver ofTree(Path folder) throws IOException {
        return new TreeReceiver(folder, null);
    }

    /** Returns a receiver that accepts only regular files with certain paths. */
    public static TreeReceiver ofFiles(Path folder, Predicate<String> paths) throws IOException {
        return new TreeReceiver(folder, paths);
    }

    /** Like {@link #ofFiles}, for files that are never changed afterwards. */
    public static TreeReceiver ofContent(Path folder, Predicate<String> paths) throws IOException {
        TreeReceiver receiver = ofFiles(folder, paths);
        receiver.storesMaps = true;
        return receiver;
    }

    /** Applies a message. */
    public void receive(byte[] bytes) throws IOException {
        TreeMessage message = TreeMessage.decode(bytes);
        try {
            if (files != null) {
                admit(message, files);
            }
            apply(message);
            if (unsynced.size() > MAX_UNSYNCED) {
                sync();
            }
        } catch (LinuxException e) {
            boolean named = !message.path().isEmpty() && message.kind() != Kind.ATTRIBUTE;
            throw failed(named ? message.path() : openPath, e);
        }
    }

    private IOException failed(String name, LinuxException e) {
        return new IOException(
                "cannot write %s/%s: %s".formatted(path, Folders.shown(name), e.getMessage()), e);
    }

    private void admit(TreeMessage message, Predicate<String> paths) throws IOException {
        boolean allowed =
                switch (message.kind()) {
                    case DATA, ATTRIBUTE -> true;
                    case FILE, STATUS -> paths.test(message.path());
                    case REMOVE, FOLDER, REOPEN, ZEROS, SYMBOLIC_LINK, HARD_LINK -> false;
                };
        if (!allowed) {
            throw new IOException(
                    "the file '%s' is not expected".formatted(Folders.shown(message.path())));
        }
        if (message.kind() == Kind.FILE) {
            createFolders(Folders.parent(message.path()));
        }
    }

    private void createFolders(String folder) {
        if (folder.isEmpty()) {
            return;
        }
        createFolders(Folders.parent(folder));
        try (HostFolder.Entry parent = parentOf(folder)) {
            parent.mkdir(Folders.name(folder), OWNER_ALL);
        } catch (LinuxException e) {
            if (e.errno() != EEXIST) {
                throw e;
            }
        }
    }

    private void apply(TreeMessage message) throws IOException {
        switch (message.kind()) {
            case REMOVE, FOLDER, FILE, SYMBOLIC_LINK, HARD_LINK -> replace(message);
            case REOPEN -> {
                try (HostFolder.Entry entry = root.find(message.path())) {
                    permit(entry, OWNER_READS_WRITES);
                    opened(entry.open(WRITE_ONLY), message);
                }
            }
            case DATA -> write(message);
            case ZEROS -> {
                HostFile file = range(message.first(), message.second());
                if (!file.allocate(HostFile.PUNCH_HOLE, message.first(), message.second())) {
                    file.writeAll(
                            message.first(), buffer.asSlice(0, message.second()).fill((byte) 0));
                }
            }
            case ATTRIBUTE -> {
                if (!message.path().startsWith("user.") || attributes.size() >= MAX_ATTRIBUTES) {
                    throw new IOException("an extended attribute is not expected");
                }
                attributes.put(message.path(), message.text());
            }
            case STATUS -> status(message);
        }
    }

    private void replace(TreeMessage message) {
        String name = Folders.name(message.path());
        try (HostFolder.Entry parent = parentOf(message.path())) {
            remove(parent, name);
            switch (message.kind()) {
                case FOLDER -> parent.mkdir(name, OWNER_ALL);
                case FILE -> opened(parent.create(name, WRITE_ONLY, OWNER_READS_WRITES), message);
                case SYMBOLIC_LINK -> parent.symlink(name, message.text());
                case HARD_LINK -> {
                    try (HostFolder.Entry other = root.find(Folders.parent(message.text()))) {
                        other.link(Folders.name(message.text()), parent, name);
                    }
                }
                default -> {}
            }
        }
    }

    /** Opens a path's folder for a change. The sender sets its permissions again afterwards. */
    private HostFolder.Entry parentOf(String child) {
        HostFolder.Entry parent = root.find(Folders.parent(child));
        try {
            permit(parent, OWNER_ALL);
        } catch (LinuxException e) {
            parent.close();
            throw e;
        }
        unsynced.add(Folders.parent(child));
        return parent;
    }

    private static void permit(HostFolder.Entry entry, int bits) {
        int mode = entry.status().mode();
        if ((mode & bits) != bits) {
            entry.mode(mode & PERMISSIONS | bits);
        }
    }

    private static void remove(HostFolder.Entry parent, String name) {
        try (HostFolder.Entry entry = parent.find(name)) {
            boolean folder = entry.status().type() == FileStatus.DIRECTORY;
            if (folder) {
                permit(entry, OWNER_ALL);
                for (String child : Folders.list(entry)) {
                    remove(entry, child);
                }
            }
            parent.unlink(name, folder);
        } catch (LinuxException e) {
            if (e.errno() != HostFolder.ENOENT) {
                throw e;
            }
        }
    }

    private void opened(HostFolder.OpenFile file, TreeMessage message) {
        closeFile();
        open = file;
        openPath = message.path();
        openSize = message.first();
        written = new DataMap();
        blank = message.kind() == Kind.FILE;
        file.size(openSize);
    }

    private HostFile range(long start, long length) throws IOException {
        if (open == null
                || start < 0
                || length <= 0
                || length > BLOCK
                || start > openSize - length) {
            throw new IOException("the data of a file transfer lies outside its file");
        }
        return open.data();
    }

    private void write(TreeMessage message) throws IOException {
        HostFile file = range(message.first(), message.data().remaining());
        MemorySegment data =
                buffer.asSlice(0, message.data().remaining())
                        .copyFrom(MemorySegment.ofBuffer(message.data()));
        if (storesMaps) {
            written.add(message.first(), data.byteSize());
        }
        if (blank) {
            SparseCopy.pass(data, file::writeAll, message.first());
        } else {
            file.writeAll(message.first(), data);
        }
    }

    private void status(TreeMessage message) {
        boolean mapped = storesMaps && open != null && openPath.equals(message.path());
        closeFile();
        try (HostFolder.Entry entry = root.find(message.path())) {
            if (entry.status().type() != FileStatus.SYMBOLIC_LINK) {
                permit(entry, OWNER_READS_WRITES);
                setAttributes(entry);
                entry.mode((int) message.first() & PERMISSIONS);
                unsynced.add(message.path());
            }
            long seconds = Math.floorDiv(message.second(), NANOS);
            long nanos = Math.floorMod(message.second(), NANOS);
            entry.times(new long[] {seconds, nanos, seconds, nanos});
        } finally {
            attributes.clear();
        }
        if (mapped) {
            written.store(path.resolve(openPath));
        }
    }

    private void setAttributes(HostFolder.Entry entry) {
        for (String name : entry.userAttributes().keySet()) {
            if (!attributes.containsKey(name)) {
                entry.attribute(name, null);
            }
        }
        try {
            attributes.forEach(entry::attribute);
        } catch (LinuxException e) {
            // A volume has the guest's owners there; a VM's own files have only hints.
            if (files == null) {
                throw e;
            }
        }
    }

    /** Returns the map of the last file of {@link #ofContent}. */
    DataMap lastMap() {
        return written;
    }

    /** Makes all changes so far durable. */
    public void sync() throws IOException {
        for (String name : unsynced) {
            try (HostFolder.Entry entry = root.find(name)) {
                int type = entry.status().type();
                if (type == FileStatus.REGULAR || type == FileStatus.DIRECTORY) {
                    sync(entry);
                }
            } catch (LinuxException e) {
                if (e.errno() != HostFolder.ENOENT && e.errno() != ENOTDIR) {
                    throw failed(name, e);
                }
            }
        }
        unsynced.clear();
    }

    private static void sync(HostFolder.Entry entry) {
        try (HostFolder.OpenFile file = entry.open(0)) {
            file.sync(false);
        } catch (LinuxException e) {
            if (e.errno() != EACCES) {
                throw e;
            }
            int mode = entry.status().mode() & PERMISSIONS;
            entry.mode(mode | OWNER_READS_WRITES);
            try (HostFolder.OpenFile file = entry.open(0)) {
                entry.mode(mode);
                file.sync(false);
            }
        }
    }

    private void closeFile() {
        if (open != null) {
            open.close();
            open = null;
        }
    }

    @Override
    public void close() {
        closeFile();
        root.close();
    }
}
