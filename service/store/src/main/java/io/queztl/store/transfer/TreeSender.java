package io.queztl.store.transfer;

import static io.queztl.store.transfer.TreeMessage.BLOCK;

import io.queztl.devices.share.Notes;
import io.queztl.linux.FileStatus;
import io.queztl.linux.HostFile;
import io.queztl.linux.HostFolder;
import io.queztl.linux.LinuxException;
import io.queztl.linux.Sha256;
import io.queztl.store.transfer.TreeMessage.Kind;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedSet;
import org.jspecify.annotations.Nullable;

/**
 * Mirrors a folder that a guest may be changing to a {@link TreeReceiver}, in rounds. A round walks
 * the tree, reads the files whose change time differs, and sends the blocks whose hash differs.
 * After a round during which nothing changed, the copy is exact: content, holes, links,
 * permissions, modification times, extended attributes, and owners as the guest sees them.
 *
 * <p>Symbolic links are never followed. One thread uses an instance.
 */
public final class TreeSender implements AutoCloseable {
    /**
     * A file that changed this shortly before it was read is read again: a later write may get the
     * same change time, and a write in progress has set the time before the data.
     */
    private static final long SETTLED_SECONDS = 2;

    private static final int OWNER_READS = 0400;
    private static final int PERMISSIONS = 07777;
    private static final int ENOTDIR = 20;
    private static final int ELOOP = 40;

    private final Path path;
    private final HostFolder root;
    private final @Nullable Archive archive;
    private final MessageDigest digest = Sha256.create();

    /** The first file of this round for each device and inode that has several names. */
    private final Map<List<Long>, Sent> linked = new HashMap<>();

    private final Sent top = new Sent("", FileStatus.DIRECTORY, 0);

    /** What the receiver has at a path. */
    private static final class Sent {
        final String path;
        final int type;
        final long inode;

        /** The status that was sent; null if the file must be read again. */
        @Nullable FileStatus status;

        @Nullable Map<String, Sent> children;
        @Nullable BlockHashes hashes;

        /** The file of which this is a hard link. */
        @Nullable Sent original;

        Sent(String path, int type, long inode) {
            this.path = path;
            this.type = type;
            this.inode = inode;
        }

        boolean isCurrent(FileStatus now) {
            return status != null
                    && status.changed() == now.changed()
                    && status.changedNanos() == now.changedNanos()
                    && status.size() == now.size();
        }

        void record(FileStatus now, long seenSeconds) {
            status = now.changed() + SETTLED_SECONDS < seenSeconds ? now : null;
        }
    }

    /**
     * A receiver that has files from before the first round. It gets a file that has changed as a
     * whole, with a stamp as the second number of its creation.
     */
    @FunctionalInterface
    public interface Archive {
        /** Fills the file that was just created, if it has its data under this stamp. */
        boolean reuse(String path, long stamp);
    }

    /** Opens a folder; nothing is read yet. */
    public TreeSender(Path folder) throws IOException {
        this(folder, null);
    }

    /** Opens a folder for a receiver that may be an archive. */
    public TreeSender(Path folder, @Nullable Archive archive) throws IOException {
        this.archive = archive;
        path = folder;
        try {
            root = HostFolder.open(FileSender.bytes(folder));
        } catch (LinuxException e) {
            throw new IOException("cannot open %s: %s".formatted(folder, e.getMessage()), e);
        }
    }

    /** Returns about how much disk space a copy of a folder takes. */
    public static long allocatedBytes(Path folder) throws IOException {
        try (TreeSender tree = new TreeSender(folder)) {
            return tree.allocatedBytes("", new HashSet<>());
        }
    }

    private long allocatedBytes(String name, Set<Long> counted) {
        FileStatus status;
        Set<String> names = Set.of();
        try (HostFolder.Entry entry = root.find(name)) {
            status = entry.status();
            if (status.type() == FileStatus.DIRECTORY) {
                names = Folders.list(entry);
            }
        } catch (LinuxException e) {
            return 0; // it has vanished, or the round will report it
        }
        boolean again = status.links() > 1 && !counted.add(status.inode());
        long bytes = again ? 0 : status.blocks() * ContentStore.STAT_BLOCK;
        for (String child : names) {
            bytes += allocatedBytes(Folders.child(name, child), counted);
        }
        return bytes;
    }

    /** Sends what has changed since the previous round. After a failure, start with a new copy. */
    public void round(TreeSink out) throws IOException {
        linked.clear();
        if (visit("", top, out) == null) {
            throw new IOException("%s has been deleted".formatted(path));
        }
    }

    /** Returns what the receiver has afterwards; null if the path has vanished. */
    private @Nullable Sent visit(String name, @Nullable Sent before, TreeSink out)
            throws IOException {
        long seen = Instant.now().getEpochSecond();
        FileStatus status;
        SortedSet<String> names;
        Map<String, String> attributes;
        try (HostFolder.Entry entry = root.find(name)) {
            status = entry.status();
            if (status.type() != FileStatus.DIRECTORY) {
                return file(name, entry, status, before, seen, out);
            }
            names = Folders.list(entry);
            attributes = Notes.attributesOfCopy(entry, status);
        } catch (LinuxException e) {
            if (e.errno() == HostFolder.ENOENT || e.errno() == ENOTDIR || e.errno() == ELOOP) {
                return null; // the guest has deleted or replaced it, or a folder above it
            }
            throw new IOException(
                    "cannot read %s/%s: %s".formatted(path, Folders.shown(name), e.getMessage()),
                    e);
        }
        Sent folder = before;
        if (folder == null || folder.type != FileStatus.DIRECTORY) {
            TreeMessage.of(Kind.FOLDER, name, 0, 0).send(out);
            folder = new Sent(name, FileStatus.DIRECTORY, 0);
        }
        if (children(folder, names, out) || !folder.isCurrent(status)) {
            FileSender.sendStatus(name, status, attributes, out);
            folder.record(status, seen);
        }
        return folder;
    }

    /** Returns whether the receiver has changed the folder's entries, and so its time. */
    private boolean children(Sent folder, SortedSet<String> names, TreeSink out)
            throws IOException {
        Map<String, Sent> before = folder.children == null ? Map.of() : folder.children;
        Map<String, Sent> after = new HashMap<>();
        boolean changed = false;
        for (String name : before.keySet()) {
            if (!names.contains(name)) {
                TreeMessage.of(Kind.REMOVE, Folders.child(folder.path, name), 0, 0).send(out);
                changed = true;
            }
        }
        for (String name : names) {
            String child = Folders.child(folder.path, name);
            Sent sent = visit(child, before.get(name), out);
            if (sent == null) {
                TreeMessage.of(Kind.REMOVE, child, 0, 0).send(out);
            } else {
                after.put(name, sent);
            }
            changed |= sent == null || sent != before.get(name);
        }
        folder.children = after;
        return changed;
    }

    private Sent file(
            String name,
            HostFolder.Entry entry,
            FileStatus status,
            @Nullable Sent before,
            long seen,
            TreeSink out)
            throws IOException {
        List<Long> key = List.of(status.device(), status.inode());
        Sent original = status.links() > 1 ? linked.get(key) : null;
        if (original != null) {
            if (before != null && before.original == original) {
                return before;
            }
            TreeMessage.of(Kind.HARD_LINK, name, original.path).send(out);
            Sent link = new Sent(name, status.type(), status.inode());
            link.original = original;
            return link;
        }
        Sent sent =
                before != null
                                && before.original == null
                                && before.type == status.type()
                                && before.inode == status.inode()
                                && (before.isCurrent(status) || before.type == FileStatus.REGULAR)
                        ? before
                        : new Sent(name, status.type(), status.inode());
        if (!sent.isCurrent(status)) {
            sent.record(status, seen);
            sendContent(sent, sent != before, entry, status, out);
        }
        if (status.links() > 1) {
            linked.put(key, sent);
        }
        return sent;
    }

    private void sendContent(
            Sent sent, boolean created, HostFolder.Entry entry, FileStatus status, TreeSink out)
            throws IOException {
        Map<String, String> attributes = Map.of();
        if (status.type() == FileStatus.SYMBOLIC_LINK) {
            TreeMessage.of(Kind.SYMBOLIC_LINK, sent.path, entry.target()).send(out);
        } else if (status.type() != FileStatus.REGULAR) {
            TreeMessage.of(Kind.FILE, sent.path, 0, 0).send(out);
            attributes = Notes.attributesOfCopy(entry, status);
        } else {
            // Root in the guest may keep a file that has no permissions at all.
            boolean locked =
                    (status.mode() & OWNER_READS) == 0 && status.user() == HostFolder.user();
            if (locked) {
                entry.mode(status.mode() & PERMISSIONS | OWNER_READS);
            }
            HostFolder.OpenFile open;
            try {
                attributes = Notes.attributesOfCopy(entry, status);
                open = entry.open(0);
            } finally {
                if (locked) {
                    entry.mode(status.mode() & PERMISSIONS);
                }
            }
            try (open) {
                if (archive == null) {
                    TreeMessage.of(created ? Kind.FILE : Kind.REOPEN, sent.path, status.size(), 0)
                            .send(out);
                    sendBlocks(sent, open.data(), status.size(), out);
                } else {
                    long stamp = sent.status == null ? 0 : stamp(status);
                    TreeMessage.of(Kind.FILE, sent.path, status.size(), stamp).send(out);
                    if (stamp == 0 || !archive.reuse(sent.path, stamp)) {
                        FileSender.sendData(open.data(), status.size(), out);
                    }
                }
            }
        }
        FileSender.sendStatus(sent.path, status, attributes, out);
    }

    /** Returns a number other than 0 that changes when a settled file is written or replaced. */
    private long stamp(FileStatus file) {
        ByteBuffer facts =
                ByteBuffer.allocate(6 * Long.BYTES)
                        .putLong(file.inode())
                        .putLong(file.born())
                        .putLong(file.size())
                        .putLong(file.changed())
                        .putLong(file.modified())
                        .putInt(file.changedNanos())
                        .putInt(file.modifiedNanos());
        return ByteBuffer.wrap(digest.digest(facts.array())).getLong() | 1;
    }

    private void sendBlocks(Sent sent, HostFile file, long size, TreeSink out) throws IOException {
        BlockHashes before = sent.hashes == null ? new BlockHashes() : sent.hashes;
        BlockHashes after = new BlockHashes();
        FileBlocks.read(
                file,
                size,
                (index, data) -> {
                    after.put(index, data, digest);
                    if (!after.isSame(index, before)) {
                        if (data.remaining() < Math.min(BLOCK, size - index * BLOCK)) {
                            clear(index, size, out); // the file has shrunk while it was read
                        }
                        FileSender.sendBlock(index, data, out);
                    }
                });
        before.forEachCleared(after, index -> clear(index, size, out));
        sent.hashes = after;
    }

    private static void clear(long index, long size, TreeSink out) throws IOException {
        long start = index * BLOCK;
        if (start < size) {
            TreeMessage.of(Kind.ZEROS, "", start, Math.min(BLOCK, size - start)).send(out);
        }
    }

    @Override
    public void close() {
        root.close();
    }
}
