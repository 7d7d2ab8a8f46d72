package io.queztl.docker.copy;

import io.queztl.docker.dockerfile.DockerfileException;
import io.queztl.guests.oci.DiskFolder;
import io.queztl.guests.oci.TarAttributes;
import io.queztl.images.tree.FileNode;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;

/**
 * The files of a stage: those of its disk, and the changes that an instruction has made. The
 * archive that it writes has each path once and no symbolic link on any path, so the result does
 * not depend on who unpacks it.
 */
public final class StageFiles {
    private static final int MAX_CHANGES = 1_000_000;

    private final BuildTree tree;
    private int changes;

    /** Begins with the files of a tree, which it then changes. */
    public StageFiles(BuildTree tree) {
        this.tree = tree;
    }

    BuildTree tree() {
        return tree;
    }

    /** Whether any step has changed a file. */
    public boolean isChanged() {
        return changes > 0;
    }

    /** The folder at a path. Missing folders are created; existing ones stay as they are. */
    BuildFile folder(List<String> path, Owner owner) throws IOException {
        BuildFile folder = tree.root();
        List<String> names = tree.resolve(path).names();
        if (String.join("/", names).length() > BuildTree.MAX_PATH) {
            throw BuildTree.tooLong(names);
        }
        for (String name : names) {
            BuildFile next = folder.children().get(name);
            if (next == null) {
                next = BuildFile.folder(owner, BuildFile.Origin.CHANGED);
                put(folder, name, next);
            } else if (!next.isFolder()) {
                throw new DockerfileException(
                        "cannot create the folder %s: a file is in the way"
                                .formatted(BuildTree.shown(names)));
            }
            folder = next;
        }
        return folder;
    }

    /** Adds a file to a folder, in place of any of that name. */
    void put(BuildFile folder, String name, BuildFile file) throws IOException {
        if (name.length() > BuildTree.MAX_NAME || name.indexOf('\0') >= 0) {
            throw BuildTree.tooLong(List.of(name));
        }
        count();
        folder.children().put(name, file);
    }

    /** Changes the owner, mode and time of a folder. */
    void describe(BuildFile folder, FileNode node) {
        count();
        folder.describe(node, BuildFile.Origin.CHANGED);
    }

    private void count() {
        if (++changes > MAX_CHANGES) {
            throw new DockerfileException(
                    "the instruction writes more than the limit of %d files"
                            .formatted(MAX_CHANGES));
        }
    }

    /**
     * Writes the changes as a layer, and closes the stream. The folders above them are included,
     * since other engines would give them default owners and modes.
     *
     * @param now the time of the files that were invented
     */
    public void write(OutputStream out, Instant now) throws IOException {
        Map<Object, String> firstNames = new HashMap<>();
        Deque<Map.Entry<String, BuildFile>> unwritten = new ArrayDeque<>();
        try (TarArchiveOutputStream tar = DiskFolder.archive(out)) {
            BuildTree.walk(
                    tree.root(),
                    "",
                    false,
                    (path, file) -> {
                        while (!unwritten.isEmpty()
                                && !path.startsWith(unwritten.getLast().getKey() + "/")) {
                            unwritten.removeLast();
                        }
                        unwritten.addLast(Map.entry(path, file));
                        while (belongs(path, file) && !unwritten.isEmpty()) {
                            Map.Entry<String, BuildFile> next = unwritten.removeFirst();
                            write(tar, next.getKey(), next.getValue(), firstNames, now);
                        }
                    });
        }
    }

    /** An archive cannot hold a socket. */
    private static boolean belongs(String path, BuildFile file) {
        if (file.origin() != BuildFile.Origin.CHANGED
                || file.node().kind() == FileNode.Kind.SOCKET) {
            return false;
        }
        if (("/" + path).contains("/.wh.")) {
            throw new DockerfileException(
                    "cannot add %s: in a layer, a name that begins with .wh. deletes a file; rename it, or list it in .dockerignore"
                            .formatted(BuildTree.shown(List.of(path))));
        }
        return true;
    }

    private static void write(
            TarArchiveOutputStream tar,
            String path,
            BuildFile file,
            Map<Object, String> firstNames,
            Instant now)
            throws IOException {
        FileNode node = file.node();
        String first = file.isLink() ? null : firstNames.putIfAbsent(file.identity(), path);
        TarArchiveEntry entry = DiskFolder.entry(path, node, first);
        if (node.seconds() == BuildFile.NOW) {
            entry.setModTime(now.getEpochSecond() * 1000);
        }
        if (!entry.isLink()) {
            TarAttributes.write(node.attributes(), tar);
        }
        tar.putArchiveEntry(entry);
        if (entry.getSize() > 0) {
            file.content().copy(tar);
        }
        tar.closeArchiveEntry();
    }
}
