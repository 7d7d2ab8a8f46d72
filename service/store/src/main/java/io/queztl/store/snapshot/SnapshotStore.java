package io.queztl.store.snapshot;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.base.files.WorkFolder;
import io.queztl.linux.AccessRules;
import io.queztl.linux.DataMap;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.FileStatus;
import io.queztl.linux.HostFile;
import io.queztl.linux.LinuxException;
import io.queztl.linux.Names;
import io.queztl.vmm.snapshot.SavedMachine;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileTime;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The user's snapshots, each a folder with its name: {@code $XDG_DATA_HOME/queztl/snapshots/NAME}.
 * A snapshot is either complete or absent, even if a process is killed.
 */
public final class SnapshotStore {
    private static final String NEW = ".new-";
    private static final String OLD = ".old-";
    private static final String NAME = "[A-Za-z0-9][A-Za-z0-9_.-]{0,63}";

    private final Path root;

    private SnapshotStore(Path root) {
        this.root = root;
    }

    /** Opens the store of a node. */
    public static SnapshotStore of(Home home) {
        return new SnapshotStore(DataFolder.of(home).resolve("snapshots"));
    }

    /** Opens a store in another folder, which need not exist. */
    public static SnapshotStore at(Path root) {
        return new SnapshotStore(root);
    }

    /**
     * Checks a name.
     *
     * @throws CommandException if it is not a valid snapshot name
     */
    public static void checkName(String name) {
        if (!name.matches(NAME)) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "invalid snapshot name '%s'; use up to 64 letters, digits, '.', '_' and '-', starting with a letter or digit."
                            .formatted(name));
        }
    }

    /**
     * The folder and the identity of a snapshot, since another one may take its name.
     *
     * @param key of the folder
     * @param filled the folder's modification time, which is when the snapshot was written
     */
    public record Place(Path folder, Object key, FileTime filled) {
        /** Returns the place of the snapshot in a folder; null if there is none. */
        public static @Nullable Place of(Path folder) {
            try {
                BasicFileAttributes found = Files.readAttributes(folder, BasicFileAttributes.class);
                Object key = found.fileKey();
                return key == null ? null : new Place(folder, key, found.lastModifiedTime());
            } catch (IOException e) {
                return null;
            }
        }
    }

    /** Fills the folder of a snapshot. */
    @FunctionalInterface
    public interface Work<E extends Exception> {
        /**
         * Writes the files.
         *
         * @param folder the snapshot's folder, which does not exist yet
         */
        void fill(Path folder) throws E, IOException, InterruptedException;
    }

    /**
     * Creates a snapshot.
     *
     * @throws FileAlreadyExistsException if the name is in use
     */
    public <E extends Exception> void make(String name, Work<E> work)
            throws E, IOException, InterruptedException {
        checkName(name);
        Path target = root.resolve(name);
        if (Files.exists(target)) {
            throw new FileAlreadyExistsException(name);
        }
        Path folder = WorkFolder.make(DataFolder.createPrivate(root), NEW);
        try {
            Path part = folder.resolve(name);
            work.fill(part);
            DurableFiles.syncFolder(part);
            // Fails if another process was faster: a rename never replaces a non-empty folder.
            DurableFiles.move(part, target);
        } finally {
            FileTrees.deleteQuietly(folder);
        }
    }

    /**
     * Replaces a snapshot atomically. VMs that were restored from it are not affected.
     *
     * @throws CommandException if there is no such snapshot
     * @throws IOException if the file system cannot do that
     */
    public <E extends Exception> void replace(String name, Work<E> work)
            throws E, IOException, InterruptedException {
        Path old = folder(name);
        Path folder = WorkFolder.make(root, NEW);
        try {
            Path part = folder.resolve(name);
            work.fill(part);
            DurableFiles.syncFolder(part);
            Names.exchange(part.toString(), old.toString());
            DurableFiles.syncFolder(root);
        } catch (LinuxException e) {
            throw new IOException(e.getMessage(), e);
        } finally {
            FileTrees.deleteQuietly(folder);
        }
    }

    /**
     * Runs work on a private snapshot folder, which is deleted afterwards.
     *
     * @param name its name in messages
     */
    public <E extends Exception> void withTemporary(String name, Work<E> work)
            throws E, IOException, InterruptedException {
        Path folder = WorkFolder.make(DataFolder.createPrivate(root), NEW);
        try {
            work.fill(folder.resolve(name));
        } finally {
            FileTrees.deleteQuietly(folder);
        }
    }

    /** Lets a confined runner {@link #make} snapshots, and read those. */
    public void allowNew(AccessRules rules) {
        WorkFolder.allowNew(rules, root, NEW);
        rules.allow(AccessRules.PUBLISH, root, "*");
    }

    /** Deletes what killed processes have left, which a confined runner cannot. */
    public void clean() {
        try {
            WorkFolder.clean(root, NEW);
        } catch (IOException e) {
            // Leftovers waste space, but are harmless.
        }
    }

    /** Returns all names, sorted. */
    public List<String> names() {
        if (!Files.isDirectory(root)) {
            return List.of();
        }
        try (var files = Files.list(root)) {
            return files.map(file -> file.getFileName().toString())
                    .filter(name -> name.matches(NAME))
                    .sorted()
                    .toList();
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot read the snapshot folder %s: %s.".formatted(root, e.getMessage()),
                    e);
        }
    }

    /** Whether there is a snapshot of this name, damaged or not. */
    public boolean has(String name) {
        return name.matches(NAME) && Files.exists(root.resolve(name), LinkOption.NOFOLLOW_LINKS);
    }

    /**
     * Returns the folder of a snapshot.
     *
     * @throws CommandException if there is no such snapshot
     */
    public Path folder(String name) {
        checkName(name);
        Path folder = root.resolve(name);
        if (!has(name)) {
            throw new CommandException(
                    ErrorCode.BAD_IMAGE,
                    "snapshot '%s' does not exist; 'queztl snapshot ls' lists the snapshots."
                            .formatted(name));
        }
        return folder;
    }

    /**
     * Deletes a snapshot. Restored VMs are not affected: they have its files open or linked.
     *
     * @throws CommandException if there is no such snapshot, or it cannot be deleted
     */
    public void remove(String name) {
        Path folder = folder(name);
        try {
            WorkFolder.discard(folder, OLD);
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot delete snapshot '%s': %s.".formatted(name, e.getMessage()),
                    e);
        }
    }

    /** Returns the disk space of a snapshot in bytes, without holes. */
    public long bytes(String name) {
        return bytes(root.resolve(name));
    }

    static long bytes(Path folder) {
        return sizes(folder).values().stream().mapToLong(Long::longValue).sum();
    }

    /**
     * Returns the disk space of a snapshot without the shared files that are already counted.
     *
     * @param counted the keys of files; those of this one are added
     */
    public long bytes(String name, Set<Object> counted) {
        long bytes = 0;
        for (Map.Entry<String, Long> file : sizes(name).entrySet()) {
            Object key = key(root.resolve(name).resolve(file.getKey()));
            if (key == null || counted.add(key)) {
                bytes += file.getValue();
            }
        }
        return bytes;
    }

    private static @Nullable Object key(Path file) {
        Place place = Place.of(file);
        return place == null ? null : place.key();
    }

    /**
     * Maps each incremental snapshot to its parent, the snapshot whose memory file is directly
     * below its own. Snapshots whose parent has been deleted are omitted.
     */
    public Map<String, String> parents() {
        Map<Object, String> owners = new HashMap<>();
        Map<String, Object> below = new HashMap<>();
        for (String name : names()) {
            List<Path> files;
            try {
                files = SavedMachine.in(root.resolve(name)).memoryFiles();
            } catch (IOException e) {
                continue; // damaged, or deleted meanwhile
            }
            Object own = key(files.getLast());
            Object other = files.size() == 1 ? null : key(files.get(files.size() - 2));
            if (own != null) {
                owners.put(own, name);
            }
            if (other != null) {
                below.put(name, other);
            }
        }
        Map<String, String> parents = new HashMap<>();
        below.forEach((name, key) -> {
            String parent = owners.get(key);
            if (parent != null) {
                parents.put(name, parent);
            }
        });
        return parents;
    }

    /** Returns the disk space of each file of a snapshot, by file name. */
    public SortedMap<String, Long> sizes(String name) {
        return sizes(root.resolve(name));
    }

    static SortedMap<String, Long> sizes(Path folder) {
        SortedMap<String, Long> sizes = new TreeMap<>();
        try (var files = Files.list(folder)) {
            files.filter(file -> !DataMap.isMap(file))
                    .forEach(file -> sizes.put(file.getFileName().toString(), data(file)));
        } catch (IOException e) {
            // It is being deleted.
        }
        return sizes;
    }

    private static long data(Path file) {
        try (HostFile open = HostFile.open(file.toString(), true)) {
            return open.dataBytes();
        } catch (LinuxException e) {
            return FileStatus.allocatedBytes(file); // a confined runner cannot open it
        }
    }
}
