package io.queztl.guests.oci;

import io.queztl.api.spec.Digest;
import io.queztl.api.spec.ImageConfig;
import io.queztl.base.json.JsonObject;
import io.queztl.guests.registry.Registry;
import io.queztl.images.ext4.Ext4Writer;
import io.queztl.images.tree.FileNode;
import io.queztl.images.tree.FileTree;
import io.queztl.images.tree.Spool;
import io.queztl.linux.Reasons;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Properties;
import java.util.UUID;
import java.util.function.Consumer;

/** Builds an image's disk and metadata from its layers. */
final class ImageMaker {
    private static final long DISK_BYTES = 8L << 30;
    private static final long MAX_CONTENT_BYTES = 128L << 30;

    /** Eight times Docker's limit. */
    private static final int MAX_LAYERS = 1024;

    private static final List<String> FOLDERS =
            List.of("dev", "proc", "sys", "etc", "run", "root", "var");

    /** No guest starts without these, so they replace files of the same names. */
    private static final List<String> MOUNT_POINTS = List.of("dev", "proc", "sys");

    private final Registry registry;
    private final LayerDownloads downloads;
    private final Path folder;
    private final Path work;
    private final Consumer<String> progress;

    /** A layer as a manifest describes it. */
    private record Descriptor(String digest, long size) {}

    /**
     * @param work an empty folder for the result, inside the images folder
     * @param progress receives a line for each slow step
     */
    ImageMaker(Registry registry, LayerDownloads downloads, Path work, Consumer<String> progress) {
        this.registry = registry;
        this.downloads = downloads;
        this.work = work;
        folder = Objects.requireNonNull(work.getParent());
        this.progress = progress;
    }

    /** Whether a manifest describes an image rather than another kind of artifact. */
    static boolean isImage(JsonObject manifest) {
        String type = manifest.object("config").text("mediaType");
        return type.isEmpty()
                || type.startsWith("application/vnd.oci.image.config.")
                || type.startsWith("application/vnd.docker.container.image.")
                || type.equals("application/octet-stream");
    }

    /** Writes all files of the image's folder. */
    void make(ManifestChoice choice) throws IOException {
        JsonObject manifest = choice.manifest();
        check(manifest);
        byte[] document = registry.blob(manifest.object("config").text("digest"));
        ImageConfig config = ImageConfig.parse(document);
        List<Descriptor> layers = layers(manifest);
        if (!config.layers().isEmpty() && config.layers().size() != layers.size()) {
            throw new IOException("its manifest and its configuration list different layers");
        }
        long missing = 0;
        for (Descriptor layer : layers) {
            missing += downloads.missing(layer.digest(), layer.size());
        }
        DiskSpace.require(folder, missing);
        layers.forEach(layer -> downloads.start(layer.digest(), layer.size()));
        long room = DiskSpace.in(folder) - missing;
        try (Spool spool = Spool.in(work, Math.min(MAX_CONTENT_BYTES, room))) {
            FileTree tree = new FileTree(spool);
            List<Layer> applied = new ArrayList<>();
            for (int i = 0; i < layers.size(); i++) {
                applied.add(apply(layers, i, config, tree));
            }
            finish(tree, config, document, work, progress);
            new ImageBlobs(
                            choice.writeTo(work.resolve(ImageBlobs.MANIFEST)),
                            Blob.of(work.resolve(ImageFiles.CONFIG)),
                            applied,
                            "")
                    .writeTo(work);
            downloads.discard();
            layers.forEach(layer -> downloads.report(layer.digest(), "Pull complete", 0));
        } catch (Spool.FullException e) {
            throw room < MAX_CONTENT_BYTES ? new IOException(DiskSpace.full(folder, 0), e) : e;
        }
    }

    private static void check(JsonObject manifest) throws IOException {
        if (manifest.number("schemaVersion") == 1) {
            throw new IOException(
                    "its manifest uses Docker's obsolete schema 1; push the image again with a"
                            + " newer tool");
        }
        JsonObject config = manifest.object("config");
        if (!isImage(manifest)) {
            String type = manifest.text("artifactType");
            throw new IOException(
                    "it is not an image, but an artifact of type '%s'"
                            .formatted(
                                    FileTree.shown(
                                            type.isEmpty() ? config.text("mediaType") : type)));
        }
        if (!Digest.isOne(config.text("digest"))) {
            throw new IOException("its manifest is not an image manifest");
        }
    }

    /** Fails if an image has too many layers. */
    static void checkCount(int layers) throws IOException {
        if (layers > MAX_LAYERS) {
            throw new IOException(
                    "it has %d layers, and the limit is %d; build it with fewer, for example with"
                                    .formatted(layers, MAX_LAYERS)
                            + " --squash");
        }
    }

    private static List<Descriptor> layers(JsonObject manifest) throws IOException {
        List<JsonObject> items = manifest.objects("layers");
        checkCount(items.size());
        List<Descriptor> layers = new ArrayList<>();
        for (JsonObject item : items) {
            int number = layers.size() + 1;
            Descriptor layer = new Descriptor(item.text("digest"), item.number("size", -1));
            String type = item.text("mediaType");
            if (!Digest.isOne(layer.digest()) || layer.size() < 0) {
                throw new IOException(
                        "its layer %d has an invalid size or digest".formatted(number));
            }
            if (layer.size() > MAX_CONTENT_BYTES) {
                throw new IOException(
                        "its layer %d is %d GiB, and the limit is %d GiB"
                                .formatted(number, layer.size() >> 30, MAX_CONTENT_BYTES >> 30));
            }
            if (!LayerFile.isKnown(type)) {
                throw new IOException(
                        "its layer %d has the unsupported media type '%s'"
                                .formatted(number, FileTree.shown(type)));
            }
            layers.add(layer);
        }
        return layers;
    }

    private Layer apply(List<Descriptor> layers, int i, ImageConfig config, FileTree tree)
            throws IOException {
        Descriptor layer = layers.get(i);
        progress.accept(
                "fetching layer %d of %d, %s"
                        .formatted(i + 1, layers.size(), mebibytes(layer.size())));
        Path file = downloads.await(layer.digest());
        downloads.report(layer.digest(), "Extracting", layer.size());
        try {
            String diffId = config.layers().isEmpty() ? "" : config.layers().get(i);
            return new Layer(
                    new Blob(layer.digest(), layer.size(), file),
                    diffId,
                    LayerFile.apply(file, diffId, tree));
        } catch (Spool.FullException e) {
            throw e;
        } catch (IOException e) {
            if (DiskSpace.isBlamed(e, folder)) {
                throw e;
            }
            downloads.discard(layer.digest());
            throw new IOException(
                    "its layer %d is invalid: %s".formatted(i + 1, Reasons.withFile(e)), e);
        }
    }

    private static String mebibytes(long bytes) {
        return String.format(Locale.ROOT, "%.1f MiB", bytes / (double) (1 << 20));
    }

    /**
     * Writes the folder of an image from an archive.
     *
     * @param archives the layers' files in the archive, which may be compressed differently from
     *     the blobs
     */
    static void unpack(ImageBlobs blobs, List<Path> archives, Path work, Consumer<String> progress)
            throws IOException {
        List<Layer> applied = new ArrayList<>();
        try (Spool spool = Spool.in(work, DiskSpace.in(work))) {
            FileTree tree = new FileTree(spool);
            for (Layer layer : blobs.layers()) {
                long bytes = LayerFile.apply(archives.get(applied.size()), layer.diffId(), tree);
                applied.add(new Layer(layer.blob(), layer.diffId(), bytes));
            }
            write(
                    new ImageBlobs(blobs.manifest(), blobs.config(), applied, ""),
                    tree,
                    work,
                    progress);
        }
    }

    /** Writes the folder of an image whose layers are unpacked and measured. */
    static void write(ImageBlobs blobs, FileTree tree, Path work, Consumer<String> progress)
            throws IOException {
        byte[] document = Files.readAllBytes(blobs.config().file());
        finish(tree, ImageConfig.parse(document), document, work, progress);
        blobs.writeTo(work);
    }

    /**
     * Writes the disk and its metadata.
     *
     * @param work the target folder
     */
    private static void finish(
            FileTree tree,
            ImageConfig config,
            byte[] document,
            Path work,
            Consumer<String> progress)
            throws IOException {
        addFolders(tree, config.volumes());
        Account account = Account.ofImage(config.user(), tree::contents);
        long bytes = tree.spool().length();
        progress.accept("writing its file system, " + mebibytes(bytes));
        writeDisk(tree, config.volumes(), work.resolve("disk.raw"));
        Files.write(work.resolve("config.json"), document);
        storeFacts(account, bytes, work.resolve("image.properties"));
    }

    /** Adds the folders that every guest needs, and the image's volumes. */
    private static void addFolders(FileTree tree, List<String> volumes) throws IOException {
        for (String name : FOLDERS) {
            if (tree.find(name, false) == null) {
                tree.add(name, addedFolder(name.equals("root") ? 0700 : 0755));
            } else if (MOUNT_POINTS.contains(name)) {
                tree.directory(name, 0755);
            }
        }
        for (String volume : volumes) {
            try {
                byte[] name = volume.getBytes(StandardCharsets.UTF_8);
                tree.directory(new String(name, StandardCharsets.ISO_8859_1), 0755);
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

    /**
     * Writes a tree as a disk with free space.
     *
     * @param volumes folders to create
     * @param target a new file
     */
    static void writeDisk(FileTree tree, List<String> volumes, Path target) throws IOException {
        addFolders(tree, volumes);
        long bytes = tree.spool().length();
        Ext4Writer.write(
                        tree,
                        target,
                        diskBytes(bytes),
                        UUID.randomUUID(),
                        "root",
                        System.currentTimeMillis() / 1000)
                .store(target);
    }

    /** The size of the disk for files of this size. */
    static long diskBytes(long content) {
        return Math.max(DISK_BYTES, 2 * content + (1L << 30) & -(1L << 20));
    }

    /** Stores the metadata that a run needs in addition to the image's configuration. */
    static void storeFacts(Account account, long bytes, Path target) throws IOException {
        Properties facts = new Properties();
        facts.setProperty("version", "1");
        facts.setProperty("user", "" + account.user());
        facts.setProperty("group", "" + account.group());
        facts.setProperty(
                "groups",
                String.join(",", account.groups().stream().map(String::valueOf).toList()));
        facts.setProperty("home", account.home());
        facts.setProperty("bytes", "" + bytes);
        Path disk = target.resolveSibling(ImageFiles.DISK);
        Path base = target.resolveSibling(DerivedDisk.BASE);
        if (Files.exists(base)) {
            facts.setProperty(ImageFiles.BASE_BYTES, "" + Files.size(base));
            disk = target.resolveSibling(DerivedDisk.OVERLAY);
        }
        if (Files.exists(disk)) {
            facts.setProperty(ImageFiles.DISK_BYTES, "" + Files.size(disk));
        }
        ImageFiles.store(facts, target);
    }
}
