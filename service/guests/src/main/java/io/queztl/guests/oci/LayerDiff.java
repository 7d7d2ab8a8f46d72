package io.queztl.guests.oci;

import io.queztl.api.spec.Digest;
import io.queztl.images.ext4.Ext4Reader;
import io.queztl.images.ext4.Ext4Survey;
import io.queztl.images.tree.FileNode;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.jspecify.annotations.Nullable;

/**
 * Writes the difference between two disks as a layer (OCI image specification, "Layer Filesystem
 * Changeset"). The same disks give the same bytes.
 *
 * <p>A first pass finds the changed inodes, and a second writes all their names with the folders
 * above them. So the target of a hard link is always in the same layer, which engines on overlayfs
 * need. Unless an inode is untouched, contents are compared too, because a file can change and keep
 * its size and time.
 */
final class LayerDiff {
    private static final String WHITEOUT = ".wh.";
    private static final int MAX_PATH = 4095;

    /** Larger files are compared by their digests. */
    private static final int IN_MEMORY_BYTES = 1 << 20;

    private final @Nullable DiskFolder before;
    private final DiskFolder after;
    private final Set<String> ignored;
    private final Set<String> foldersOfIgnored = new HashSet<>();
    private final Ext4Survey survey;
    private final Set<Long> changed = new HashSet<>();

    /** The folders in which nothing has changed. */
    private final Set<Long> skipped = new HashSet<>();

    /** The deleted names, by the inode of their folder. */
    private final Map<Long, List<String>> deleted = new HashMap<>();

    // Unchanged files pair the inodes of both disks one to one; else their hard links differ.
    private final Map<Long, Long> oldInodes = new HashMap<>();
    private final Set<Long> pairedOldInodes = new HashSet<>();

    /** The first name of each inode in the archive. */
    private final Map<Long, String> written = new HashMap<>();

    /** The folders above the current file that are not in the archive yet. */
    private final Deque<Entry> unwritten = new ArrayDeque<>();

    private int files;
    private long bytes;

    private record Entry(String path, FileNode file, long inode, Ext4Reader.Content content) {
        boolean isFolder() {
            return file.kind() == FileNode.Kind.DIRECTORY;
        }
    }

    /**
     * @param before null for a layer with all files
     * @param ignored absolute paths whose changes are left out
     */
    LayerDiff(@Nullable DiskFolder before, DiskFolder after, Set<String> ignored)
            throws IOException {
        survey = after.survey(before);
        this.before = before;
        this.after = after;
        this.ignored = ignored;
        ignored.forEach(path -> foldersOfIgnored.add(path.substring(0, path.lastIndexOf('/'))));
    }

    /** Writes the layer, closes the stream, and returns the total size of the layer's files. */
    long write(OutputStream out) throws IOException {
        compare("", list(before, "", DiskFolder.ROOT), DiskFolder.ROOT);
        try (TarArchiveOutputStream tar = DiskFolder.archive(out)) {
            writeWhiteouts("", DiskFolder.ROOT, tar);
            after.visitExcept(
                    skipped,
                    (path, file, inode, content) -> {
                        if (!path.isEmpty() && belongs(path, file)) {
                            visit(new Entry(path, file, inode, content), tar);
                        }
                    });
        }
        return bytes;
    }

    /** An archive cannot hold a socket, and a name like a whiteout's would delete another file. */
    private boolean belongs(String path, FileNode file) {
        String absolute = "/" + path;
        return file.kind() != FileNode.Kind.SOCKET
                && !absolute.contains("/" + WHITEOUT)
                && !ignored.contains(absolute);
    }

    // ---- the first pass

    private Map<String, Entry> list(@Nullable DiskFolder disk, String prefix, long folder)
            throws IOException {
        Map<String, Entry> entries = new TreeMap<>();
        if (disk != null) {
            disk.list(
                    folder,
                    (name, file, inode, content) -> {
                        if (belongs(prefix + name, file)) {
                            entries.put(name, new Entry(prefix + name, file, inode, content));
                        }
                    });
        }
        return entries;
    }

    private void compare(String prefix, Map<String, Entry> were, long folder) throws IOException {
        for (Map.Entry<String, Entry> each : list(after, prefix, folder).entrySet()) {
            Entry now = each.getValue();
            DiskChanges.check(files++);
            LayerFile.checkSize(now.file.size());
            if (now.path.length() > MAX_PATH) {
                throw new IOException("a path in it has more than %d bytes".formatted(MAX_PATH));
            }
            Entry was = were.remove(each.getKey());
            if (was == null || !isSame(was, now)) {
                changed.add(now.inode);
            }
            if (now.isFolder()
                    && was != null
                    && was.inode == now.inode
                    && survey.isUnchangedTree(now.inode)) {
                skipped.add(now.inode);
            } else if (now.isFolder()) {
                String below = now.path + "/";
                compare(
                        below,
                        was != null && was.isFolder()
                                ? list(before, below, was.inode)
                                : new TreeMap<>(),
                        now.inode);
            }
        }
        if (!were.isEmpty()) {
            deleted.put(folder, List.copyOf(were.keySet()));
            changed.add(folder);
        }
    }

    private boolean isSame(Entry was, Entry now) throws IOException {
        if (was.isFolder() && foldersOfIgnored.contains("/" + now.path)) {
            // An ignored file changes the time of its folder.
            was.file.changed(now.file.seconds(), now.file.nanoseconds());
        }
        if (!DiskChanges.Metadata.of(was.file).equals(DiskChanges.Metadata.of(now.file))) {
            return false;
        }
        if (now.isFolder()) {
            return true;
        }
        Long paired = oldInodes.putIfAbsent(now.inode, was.inode);
        if (paired != null) {
            return paired == was.inode;
        }
        return pairedOldInodes.add(was.inode)
                && (was.inode == now.inode && survey.isUnchanged(now.inode)
                        || Arrays.equals(fingerprint(was), fingerprint(now)));
    }

    private static byte[] fingerprint(Entry entry) throws IOException {
        if (entry.file.size() <= IN_MEMORY_BYTES) {
            ByteArrayOutputStream all = new ByteArrayOutputStream((int) entry.file.size());
            entry.content.copy(all);
            return all.toByteArray();
        }
        MessageDigest sum = Digest.start();
        entry.content.copy(new DigestOutputStream(OutputStream.nullOutputStream(), sum));
        return sum.digest();
    }

    // ---- the second pass

    private void visit(Entry entry, TarArchiveOutputStream tar) throws IOException {
        if (Thread.currentThread().isInterrupted()) {
            throw new InterruptedIOException("interrupted");
        }
        while (!unwritten.isEmpty() && !entry.path.startsWith(unwritten.getLast().path + "/")) {
            unwritten.removeLast();
        }
        unwritten.addLast(entry);
        while (changed.contains(entry.inode) && !unwritten.isEmpty()) {
            writeEntry(unwritten.removeFirst(), tar);
        }
    }

    private void writeEntry(Entry entry, TarArchiveOutputStream tar) throws IOException {
        TarArchiveEntry header =
                DiskFolder.entry(
                        entry.path, entry.file, written.putIfAbsent(entry.inode, entry.path));
        bytes += header.getSize();
        LayerFile.checkSize(bytes);
        DiskFolder.write(header, entry.file, entry.content, tar);
        writeWhiteouts(entry.path + "/", entry.inode, tar);
    }

    private void writeWhiteouts(String prefix, long folder, TarArchiveOutputStream tar)
            throws IOException {
        for (String name : deleted.getOrDefault(folder, List.of())) {
            tar.putArchiveEntry(
                    DiskFolder.entry(
                            prefix + WHITEOUT + name, new FileNode(FileNode.Kind.FILE, 0), null));
            tar.closeArchiveEntry();
        }
    }
}
