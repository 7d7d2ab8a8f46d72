package io.queztl.docker.copy;

import io.queztl.base.process.ShellText;
import io.queztl.docker.dockerfile.DockerfileException;
import io.queztl.guests.oci.DiskFolder;
import io.queztl.guests.oci.TarAttributes;
import io.queztl.images.tree.FileNode;
import java.io.IOException;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;

/**
 * The files of a stage: those of its disk, and the changes that instructions have made since. The
 * archive that it writes has each path once and no symbolic link on any path, so the result does
 * not depend on who unpacks it.
 */
public final class StageFiles {
    private static final int MAX_CHANGES = 1_000_000;

    private final BuildTree tree;
    private int changes;
    private boolean kindChanged;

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

    /** Whether a file has replaced a folder or the reverse, which BusyBox's tar cannot do. */
    public boolean needsNewDisk() {
        return kindChanged;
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
        BuildFile old = folder.children().put(name, file);
        kindChanged |= old != null && old.isFolder() != file.isFolder();
    }

    /** Changes the owner, mode and time of a folder. */
    void describe(BuildFile folder, FileNode node) {
        count();
        folder.describe(node, BuildFile.Origin.CHANGED);
    }

    private void count() {
        if (++changes > MAX_CHANGES) {
            throw new DockerfileException(
                    "consecutive COPY and ADD instructions write more than the limit of %d files"
                            .formatted(MAX_CHANGES));
        }
    }

    /**
     * Writes a tar archive for the root of a disk, and closes the stream.
     *
     * @param all whether unchanged files are written too
     */
    public void write(OutputStream out, boolean all) throws IOException {
        Map<Object, String> firstNames = new HashMap<>();
        try (TarArchiveOutputStream tar = DiskFolder.archive(out)) {
            if (all && tree.root().origin() == BuildFile.Origin.STORED) {
                write(tar, ".", tree.root(), firstNames);
            }
            BuildTree.walk(
                    tree.root(),
                    "",
                    all,
                    (path, file) -> {
                        if (all || file.origin() == BuildFile.Origin.CHANGED) {
                            write(tar, path, file, firstNames);
                        }
                    });
        }
    }

    private static void write(
            TarArchiveOutputStream tar, String path, BuildFile file, Map<Object, String> firstNames)
            throws IOException {
        FileNode node = file.node();
        if (node.kind() == FileNode.Kind.SOCKET) {
            return;
        }
        String first = file.isLink() ? null : firstNames.putIfAbsent(file.identity(), path);
        TarArchiveEntry entry = DiskFolder.entry(path, node, first);
        if (!entry.isLink()) {
            TarAttributes.write(node.attributes(), tar);
        }
        tar.putArchiveEntry(entry);
        if (entry.getSize() > 0) {
            file.content().copy(tar);
        }
        tar.closeArchiveEntry();
    }

    /**
     * Shell commands that give the new symbolic links their owners, which BusyBox's tar does not
     * do. There are none if all links are root's.
     *
     * @param chown the command that changes owners
     */
    public List<String> linkOwnerCommands(String chown) throws IOException {
        Map<String, StringBuilder> lines = new HashMap<>();
        List<String> commands = new ArrayList<>();
        BuildTree.walk(
                tree.root(),
                "/",
                false,
                (path, file) -> {
                    FileNode node = file.node();
                    if (file.isLink()
                            && file.origin() == BuildFile.Origin.CHANGED
                            && (node.user() != 0 || node.group() != 0)) {
                        String owner =
                                Integer.toUnsignedString(node.user())
                                        + ":"
                                        + Integer.toUnsignedString(node.group());
                        StringBuilder line =
                                lines.computeIfAbsent(
                                        owner, _ -> new StringBuilder(chown + " -h " + owner));
                        line.append(' ').append(ShellText.quoted(path));
                        if (line.length() > Short.MAX_VALUE) {
                            commands.add(line.toString());
                            lines.remove(owner);
                        }
                    }
                });
        lines.values().forEach(line -> commands.add(line.toString()));
        return commands;
    }
}
