package io.queztl.docker.copy;

import io.queztl.docker.dockerfile.DockerfileException;
import io.queztl.docker.dockerfile.IgnoreRules;
import io.queztl.images.tree.FileNode;
import io.queztl.images.tree.FileTree;
import io.queztl.images.tree.Spool;
import io.queztl.images.tree.TarReader;
import io.queztl.vmm.boot.AnyCompression;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.SequenceInputStream;
import java.util.List;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;
import org.apache.commons.compress.archivers.tar.TarConstants;
import org.jspecify.annotations.Nullable;

/** Reads a tar archive, compressed or not, as a tree: a build's context, or a source of ADD. */
public final class ArchiveTree implements TarReader.Files {
    private static final int MAX_ENTRIES = 500_000;
    private static final long MAX_NAME_BYTES = 64L << 20;

    /** What is read after the end of an archive, so that its sender can finish. */
    private static final int MAX_PADDING = 16 << 20;

    private static final int ATTRIBUTE_BYTES = 100;
    private static final int BLOCK = TarConstants.DEFAULT_RCDSIZE;

    private final BuildTree tree = BuildTree.empty();
    private final Spool spool;
    private int entries;
    private long nameBytes;

    /** Begins without files, for a caller that adds them one by one. */
    public ArchiveTree(Spool spool) {
        this.spool = spool;
    }

    /** The files so far. */
    public BuildTree tree() {
        return tree;
    }

    /**
     * Reads all of an archive, and closes it.
     *
     * @param spool takes the contents; it must stay open while the tree is used
     */
    public static BuildTree read(InputStream archive, Spool spool) throws IOException {
        ArchiveTree files = new ArchiveTree(spool);
        // With a Dockerfile from outside the context, Docker's client omits the padding of the
        // last block and the blocks of zeroes that end an archive.
        InputStream end = new ByteArrayInputStream(new byte[2 * BLOCK]);
        try (InputStream all = new SequenceInputStream(AnyCompression.open(archive), end)) {
            TarReader.read(all, files);
            byte[] padding = new byte[BLOCK];
            int left = MAX_PADDING;
            while (left > 0 && all.readNBytes(padding, 0, BLOCK) > 0) {
                left -= BLOCK;
            }
        }
        return files.tree;
    }

    /** The bytes of a file that {@link #read} has put into a spool, if they are a tar archive. */
    public static @Nullable InputStream openIfArchive(BuildFile file, Spool spool) {
        FileNode node = file.node();
        return node.kind() == FileNode.Kind.FILE
                        && isArchive(spool.open(node.contentOffset(), node.size()))
                ? spool.open(node.contentOffset(), node.size())
                : null;
    }

    /** Whether a stream begins like a tar archive, compressed or not. Closes the stream. */
    public static boolean isArchive(InputStream bytes) {
        try (bytes;
                InputStream in = AnyCompression.open(bytes)) {
            byte[] header = in.readNBytes(BLOCK);
            return TarArchiveInputStream.matches(header, header.length);
        } catch (IOException e) {
            return false; // it only begins like compressed data
        }
    }

    @Override
    public Spool spool() {
        return spool;
    }

    @Override
    public void add(String path, FileNode node) throws IOException {
        nameBytes += node.target().length();
        node.attributes()
                .forEach((name, value) ->
                        nameBytes += ATTRIBUTE_BYTES + name.length() + value.length);
        put(
                path,
                new BuildFile(
                        node,
                        out -> spool.copy(node.contentOffset(), node.size(), out),
                        node,
                        BuildFile.Origin.STORED));
    }

    @Override
    public void link(String path, String existing) throws IOException {
        BuildFile file = tree.root();
        for (String name : IgnoreRules.names(existing)) {
            file = file == null ? null : file.children().get(name);
        }
        if (file == null || file.isFolder()) {
            throw new IOException(
                    "%s is a hard link to %s, which is not an earlier file of the archive"
                            .formatted(FileTree.shown(path), FileTree.shown(existing)));
        }
        put(path, file);
    }

    private void put(String path, BuildFile file) throws IOException {
        List<String> names = IgnoreRules.names(path);
        if (path.length() > BuildTree.MAX_PATH) {
            throw BuildTree.tooLong(names);
        }
        count(names.isEmpty() ? "" : names.getLast());
        if (names.isEmpty()) {
            return;
        }
        BuildFile folder = tree.root();
        for (String name : tree.resolve(names.subList(0, names.size() - 1)).names()) {
            BuildFile next = folder.children().get(name);
            if (next == null || !next.isFolder()) {
                count(name);
                next = BuildFile.folder(Owner.ROOT, BuildFile.Origin.IMPLIED);
                folder.children().put(name, next);
            }
            folder = next;
        }
        BuildFile there = folder.children().get(names.getLast());
        if (there != null && there.isFolder() && file.isFolder()) {
            there.describe(file.node(), BuildFile.Origin.STORED);
        } else {
            folder.children().put(names.getLast(), file);
        }
    }

    private void count(String name) {
        nameBytes += name.length();
        if (++entries > MAX_ENTRIES || nameBytes > MAX_NAME_BYTES) {
            throw new DockerfileException(
                    "the build context or an archive in it exceeds the limit of %d files or %d MiB of names and attributes; leave files out with .dockerignore"
                            .formatted(MAX_ENTRIES, MAX_NAME_BYTES >> 20));
        }
    }
}
