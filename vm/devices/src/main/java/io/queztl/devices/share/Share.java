package io.queztl.devices.share;

import static io.queztl.devices.share.Errno.*;

import io.queztl.linux.FileStatus;
import io.queztl.linux.FileSystemStatus;
import io.queztl.linux.HostFolder;
import io.queztl.linux.HostFolder.Entry;
import io.queztl.linux.HostFolder.OpenFile;
import io.queztl.linux.LinuxException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A host folder as one guest may use it, whatever the protocol. One thread at a time.
 *
 * <p>An empty volume is filled by the guest, in a first mount of its own. That mount may write even
 * to a read-only share, and holds a lock on the folder, so that VMs fill it one after another.
 */
public final class Share implements AutoCloseable {
    /**
     * How many files a guest may know at a time: more than a guest of 4 GiB can. Their numbers take
     * up to 54 bytes each while the table grows: at most a quarter of the heap, as for their paths.
     */
    public static final int MAX_KNOWN =
            (int) Math.min(1 << 23, Runtime.getRuntime().maxMemory() / 256);

    /** How many files a guest may have open. */
    public static final int MAX_OPEN = mostOpen();

    private static final long MOST_PATHS = 1L << 30;
    private static final int MOST_WARNINGS = 20;
    private static final int OWNER = 0700;
    private static final int PERMISSIONS = 01777;

    private final HostFolder folder;
    private final boolean readOnly;
    private final long home;
    private final long homeInode;
    private final long homeMount;
    private final boolean overlay;
    private final boolean inMemory;
    private final Notes notes;
    private final LinkOwners links = new LinkOwners(this);
    private final Consumer<String> warnings;
    private final Set<String> warned = new HashSet<>();
    private final boolean fill;
    private boolean filling;
    private @Nullable OpenFile fillLock;

    /**
     * @param folder closed by its owner, after this
     * @param readOnly whether everything that changes a file is refused
     * @param fill whether the guest's first mount is to fill the folder
     * @param warnings receives messages for the user, without a final full stop
     */
    public Share(
            HostFolder folder,
            boolean readOnly,
            DefaultOwner owner,
            boolean fill,
            Consumer<String> warnings) {
        this.folder = folder;
        this.readOnly = readOnly;
        this.warnings = warnings;
        this.fill = fill;
        filling = fill;
        try (Entry root = folder.find("")) {
            FileStatus status = root.status();
            home = status.device();
            homeInode = status.inode();
            homeMount = status.mount();
            FileSystemStatus fileSystem = root.fileSystem();
            overlay = fileSystem.isOverlay();
            inMemory = fileSystem.isInMemory();
        }
        notes = new Notes(owner, readOnly, this::isOnOtherMount, links);
    }

    /** Half of what this process may have open, so that the rest of the VM has enough. */
    private static int mostOpen() {
        int most = 1 << 14;
        try {
            for (String line : Files.readAllLines(Path.of("/proc/self/limits"))) {
                String[] words = line.split("\\s+");
                if (line.startsWith("Max open files") && words[3].matches("\\d{1,9}")) {
                    return Math.min(most, Integer.parseInt(words[3]) / 2);
                }
            }
        } catch (IOException e) {
            // No such file: whatever the kernel allows.
        }
        return most;
    }

    /** An empty tree with the memory limit of a share. */
    public static PathTree newTree() {
        return new PathTree(Math.min(MOST_PATHS, Runtime.getRuntime().maxMemory() / 4));
    }

    /** The guest's inode number of a file: files on other devices than {@code home} get others. */
    public static long number(long inode, long device, long home) {
        return inode ^ (device ^ home) * 0x9e37_79b9_7f4a_7c15L;
    }

    /** The guest's inode number of a file. */
    public long number(FileStatus status) {
        return number(status.inode(), status.device(), home);
    }

    /** The identity of a file. On overlayfs its time of creation changes when it is copied up. */
    public FileId identity(FileStatus status) {
        int device =
                Long.hashCode((status.device() ^ home) * 0x9e37_79b9_7f4a_7c15L)
                        & Integer.MAX_VALUE;
        return new FileId(status.inode(), overlay ? 0 : Long.hashCode(status.born()), device);
    }

    /** Whether a directory is certain to keep its inode number while nothing has it open. */
    public boolean hasStableInodes() {
        return !overlay && isLocal();
    }

    /** Whether the host is known to write a file's dirty pages back. */
    public boolean isOnDisk(FileStatus status) {
        return !inMemory && status.device() == home;
    }

    /** Whether a file is on a mount beneath the folder, which a descriptor of it keeps busy. */
    public boolean isOnOtherMount(FileStatus status) {
        return status.mount() != homeMount || status.device() != home;
    }

    /** The host's folder. */
    public HostFolder folder() {
        return folder;
    }

    /** Whether the folder is on the host's own disks or in its memory, where no call hangs. */
    public boolean isLocal() {
        try (Entry root = folder.find("")) {
            return root.fileSystem().isLocal();
        } catch (LinuxException e) {
            return false;
        }
    }

    /** The host's device of the folder itself. */
    public long home() {
        return home;
    }

    /** The host's inode number of the folder itself. */
    public long homeInode() {
        return homeInode;
    }

    /** Owners and modes that only the guest sees. */
    public Notes notes() {
        return notes;
    }

    /** The owners of symbolic links, which must follow the guest's changes of names. */
    public LinkOwners links() {
        return links;
    }

    /** Whether the guest may change it now. */
    public boolean writable() {
        return !readOnly || filling;
    }

    /** Throws EROFS unless it is {@link #writable}. */
    public void checkWritable() {
        if (!writable()) {
            throw new ShareException(EROFS);
        }
    }

    /**
     * Does something with a file or in a directory. If the host forbids it only by the permissions
     * of what is ours, they are lifted meanwhile: the guest's kernel has decided already, and its
     * root may do what modes forbid.
     */
    public <T> T entitled(Entry entry, Supplier<T> action) {
        try {
            return action.get();
        } catch (LinuxException e) {
            int permissions = !writable() || e.errno() != EACCES ? -1 : liftable(entry);
            if (permissions < 0) {
                throw e;
            }
            entry.mode(permissions | OWNER);
            try {
                return action.get();
            } finally {
                entry.mode(permissions);
            }
        }
    }

    /** As {@link #entitled}, for an action without a result. */
    public void change(Entry entry, Runnable action) {
        entitled(
                entry,
                () -> {
                    action.run();
                    return true;
                });
    }

    /** The permissions of what is ours and has less than all of its owner's; else -1. */
    private int liftable(Entry entry) {
        FileStatus status = entry.status();
        boolean file = status.type() == FileStatus.REGULAR || status.type() == FileStatus.DIRECTORY;
        boolean lacks = (status.mode() & OWNER) != OWNER;
        return file && lacks && notes.ours(status) ? status.mode() & PERMISSIONS : -1;
    }

    /** Warns the user about a file once, and about a few files only: the guest names them. */
    public void warn(String format, String name) {
        String line = format.formatted(name.replaceAll("[^ -~]", "?"));
        if (warned.size() < MOST_WARNINGS && warned.add(line)) {
            warnings.accept(line);
        }
    }

    /** Warns that a restored guest does not get the lock on a file back. */
    public void warnOfLostLock(String name) {
        warn(
                "the guest lost its lock on '%s' to another VM or the host; its programs get"
                        + " errors until they reopen the file",
                name);
    }

    /** False while another VM fills the folder that this one was to fill: requests must wait. */
    public boolean mayServe() {
        if (!filling) {
            return true;
        }
        try {
            if (fillLock == null) {
                try (Entry root = folder.find("")) {
                    fillLock = root.open(0);
                }
            }
            return DirectoryLock.FILL.take(fillLock);
        } catch (LinuxException e) {
            return true; // The host's file system has no such locks.
        }
    }

    /** Whether the guest has yet to end the mount that fills the folder. */
    public boolean filling() {
        return filling;
    }

    /** The guest has unmounted it, which ends the filling. */
    public void unmounted() {
        filling = false;
        if (fillLock != null) {
            fillLock.close();
            fillLock = null;
        }
    }

    /** Sets {@link #filling} from a saved state, which cannot make a read-only share writable. */
    public void restoreFilling(boolean saved) {
        unmounted();
        filling = saved && fill;
    }

    @Override
    public void close() {
        unmounted();
    }
}
