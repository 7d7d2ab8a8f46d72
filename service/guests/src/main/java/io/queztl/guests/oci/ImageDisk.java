package io.queztl.guests.oci;

import io.queztl.api.spec.Digest;
import io.queztl.images.disk.LayeredImage;
import io.queztl.images.disk.LayeredWriter;
import io.queztl.images.ext4.Ext4Output;
import io.queztl.images.ext4.Ext4Writer;
import io.queztl.images.tree.FileNode;
import io.queztl.images.tree.FileTree;
import io.queztl.images.tree.UnpackedLayer;
import io.queztl.linux.SparseCopy;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * Stacks unpacked layers to a root file system: a {@link LayeredImage} that holds only ext4's
 * metadata, and refers to the layers for the contents of the files.
 */
final class ImageDisk {
    /** The name of the disk's file in the folder of an image. */
    static final String NAME = "disk" + LayeredImage.SUFFIX;

    /** Disks with one key must be equal, so this changes with anything that changes their bytes. */
    private static final String LAYOUT = "1";

    private static final long MIN_BYTES = 8L << 30;

    private static final List<String> FOLDERS =
            List.of("dev", "proc", "sys", "etc", "run", "root", "var");

    /** No guest starts without these, so they replace files of the same names. */
    private static final List<String> MOUNT_POINTS = List.of("dev", "proc", "sys");

    private final FileTree tree = new FileTree();

    /** The ids of the layers that have contents, by the offset at which those begin. */
    private final TreeMap<Long, String> starts = new TreeMap<>();

    private long span;

    /** Returns a digest of all that a disk is made of. */
    static String key(List<Layer> layers, List<String> volumes) {
        StringBuilder text = new StringBuilder(LAYOUT);
        layers.forEach(layer -> text.append(' ').append(layer.diffId()));
        volumes.forEach(
                volume -> text.append(' ').append(volume.length()).append(':').append(volume));
        return Digest.of(text.toString().getBytes(StandardCharsets.UTF_8));
    }

    /**
     * Puts a layer on top.
     *
     * @param folder has its unpacked file
     * @throws IOException if it is damaged or malicious
     */
    void add(Layer layer, Path folder) throws IOException {
        try (UnpackedLayer files = UnpackedLayer.open(LayerFile.unpacked(folder, layer.diffId()))) {
            files.addTo(tree, span);
            starts.put(span, LayerFile.id(layer.diffId()));
            span += files.span();
        }
        LayerFile.checkSize(span);
    }

    /**
     * Writes the disk into a folder that has the layers.
     *
     * @param volumes folders to create
     * @param similar a disk with which it may share metadata, or null
     */
    void write(Path folder, String key, List<String> volumes, @Nullable Path similar)
            throws IOException {
        addFolders(volumes);
        long bytes = Math.max(MIN_BYTES, Ext4Writer.stackedBytes(tree, span));
        try (LayeredWriter out = new LayeredWriter(folder.resolve(NAME), bytes, similar)) {
            Ext4Writer.writeStacked(
                    tree,
                    new Ext4Output() {
                        @Override
                        public void write(long offset, ByteBuffer metadata) throws IOException {
                            out.write(offset, metadata);
                        }

                        @Override
                        public void content(long offset, long length, long from)
                                throws IOException {
                            Map.Entry<Long, String> layer =
                                    Objects.requireNonNull(starts.floorEntry(from));
                            out.refer(offset, length, layer.getValue(), from - layer.getKey());
                        }
                    },
                    bytes,
                    UUID.nameUUIDFromBytes(key.getBytes(StandardCharsets.UTF_8)),
                    "root",
                    DiskFolder.ADDED_SECONDS);
            out.finish();
        }
    }

    /** Adds the folders that every guest needs, and the image's volumes. */
    private void addFolders(List<String> volumes) throws IOException {
        for (String name : FOLDERS) {
            if (tree.find(name, false) == null) {
                tree.add(name, addedFolder(name.equals("root") ? 0700 : 0755));
            } else if (MOUNT_POINTS.contains(name)) {
                tree.directory(name, 0755);
            }
        }
        for (String volume : volumes) {
            try {
                tree.directory(DiskFolder.bytes(volume), 0755);
            } catch (IOException e) {
                // An invalid path; the image works without it.
            }
        }
        if (tree.find("tmp", false) == null) {
            tree.add("tmp", addedFolder(01777));
        }
    }

    private static FileNode addedFolder(int permissions) {
        return new FileNode(FileNode.Kind.DIRECTORY, permissions)
                .changed(DiskFolder.ADDED_SECONDS, 0);
    }

    /** Gives a raw or layered disk another name, which outlives the first. Its parts come first. */
    static void link(Path disk, Path name) throws IOException {
        for (String id :
                LayeredImage.isNamed(disk) ? LayeredImage.parts(disk) : List.<String>of()) {
            Files.deleteIfExists(LayeredImage.part(name, id));
            SparseCopy.linkOrCopy(LayeredImage.part(disk, id), LayeredImage.part(name, id));
        }
        SparseCopy.linkOrCopy(disk, name);
    }
}
