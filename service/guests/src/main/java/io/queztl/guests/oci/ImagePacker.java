package io.queztl.guests.oci;

import io.queztl.api.spec.Digest;
import io.queztl.api.spec.ImageConfig;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.WorkFolder;
import io.queztl.base.json.JsonObject;
import io.queztl.images.compress.ParallelGzipOutputStream;
import io.queztl.images.tree.FileTree;
import io.queztl.images.tree.Spool;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Makes the blobs of images in a temporary folder, without the store's lock. They are valid until
 * the packer is closed, even if the images that they come from are deleted meanwhile.
 */
public final class ImagePacker implements AutoCloseable {
    /** Docker refuses an image with more layers. */
    private static final int MAX_DEPTH = 125;

    private final ImageCatalog catalog;
    private final Path folder;
    private int files;

    ImagePacker(ImageCatalog catalog, CacheFolder cache) throws IOException {
        this.catalog = catalog;
        folder = WorkFolder.make(cache.folder("runs"), "push-");
    }

    /**
     * Returns the blobs of a stored image. One without layers is packed as a single layer, and so
     * gets another id.
     */
    public ImageBlobs export(ImageStore.Image image) throws IOException {
        ImageBlobs stored = catalog.blobs(image.digest());
        return stored != null
                ? held(stored)
                : derive(
                        new ChangedDisk(image.diskConfig(), null, "", false),
                        Files.readAllBytes(image.disk().resolveSibling(ImageFiles.CONFIG)));
    }

    // ---- builds and commits

    /**
     * Returns the base's layers and one with the changes; if the base has none, one layer with all
     * files.
     */
    ImageBlobs derive(ChangedDisk result, byte[] document) throws IOException {
        ImageStore.Image image = result.base();
        ImageBlobs base = image == null ? null : extensible(image);
        List<Layer> layers = new ArrayList<>();
        for (Layer layer : base == null ? List.<Layer>of() : base.layers()) {
            Blob blob = layer.blob();
            boolean plain = blob.digest().equals(layer.diffId());
            layers.add(
                    plain || isCompressed(blob.file())
                            ? layer
                            : layer.with(compressed(blob.file())));
        }
        ImageHistory history = new ImageHistory(JsonObject.parseDocument(document), base);
        String origin = "";
        if (base == null || history.changesFiles()) {
            if (!result.id().isEmpty()) {
                origin = result.id() + (base == null ? "" : " " + base.config().digest());
            }
            Layer known = origin.isEmpty() ? null : packedFrom(origin);
            layers.add(known != null ? known : pack(base == null ? null : image, result));
        }
        return described(blob(history.configuration(layers)), layers, origin);
    }

    /** Returns an image's blobs if another layer can be added to them. */
    private @Nullable ImageBlobs extensible(ImageStore.Image image) {
        ImageBlobs blobs = catalog.blobs(image.digest());
        return blobs != null
                        && Files.exists(image.disk())
                        && blobs.layers().size() < MAX_DEPTH
                        && blobs.layers().stream().map(Layer::diffId).allMatch(Digest::isOne)
                ? held(blobs)
                : null;
    }

    /** Finds the layer of an earlier build that had the same result. */
    private @Nullable Layer packedFrom(String origin) throws IOException {
        return firstIntact(
                catalog.blobs().stream()
                        .filter(each -> each.origin().equals(origin) && !each.layers().isEmpty())
                        .map(each -> each.layers().getLast()));
    }

    private Layer pack(ImageStore.@Nullable Image base, ChangedDisk result) throws IOException {
        Path file = newFile();
        MessageDigest sum = Digest.start();
        long bytes;
        try (DiskFolder before = base == null ? null : DiskFolder.open(base.diskConfig());
                DiskFolder after = DiskFolder.open(result.disk());
                OutputStream out = gzip(file)) {
            Set<String> ignored = result.ranCommands() ? DiskChanges.OF_ENGINE : Set.of();
            bytes = new LayerDiff(before, after, ignored).write(new DigestOutputStream(out, sum));
        }
        return new Layer(Blob.of(file), Digest.end(sum), bytes);
    }

    // ---- archives

    /** Returns an empty spool for {@link #receive}. */
    Spool spool() throws IOException {
        return Spool.in(folder, DiskSpace.in(folder));
    }

    /**
     * Returns the blobs of an image with one layer, and unpacks that into an empty tree. The
     * archive is read once; the other CPUs compress it meanwhile.
     *
     * @param configuration returns the document for the digest of the archive
     */
    ImageBlobs receive(InputStream archive, FileTree tree, Function<String, byte[]> configuration)
            throws IOException {
        Path file = newFile();
        MessageDigest sum = Digest.start();
        try (OutputStream out = new DigestOutputStream(gzip(file), sum)) {
            LayerFile.applyAndCopy(archive, tree, out);
        } catch (Spool.FullException e) {
            throw new IOException(DiskSpace.full(folder, 0), e);
        }
        ImageBlobs blobs = adopt(configuration.apply(Digest.end(sum)), List.of(file), null);
        Layer layer = blobs.layers().getFirst();
        Layer measured = new Layer(layer.blob(), layer.diffId(), tree.spool().length());
        return new ImageBlobs(blobs.manifest(), blobs.config(), List.of(measured), "");
    }

    /**
     * Returns the blobs of an image from an archive. The caller checks and measures the contents of
     * the layers.
     *
     * @param manifest kept if it describes these files; null if the archive has none
     */
    ImageBlobs adopt(byte[] document, List<Path> archives, @Nullable ManifestChoice manifest)
            throws IOException {
        List<String> diffIds = ImageConfig.parse(document).layers();
        if (diffIds.size() != archives.size() || !diffIds.stream().allMatch(Digest::isOne)) {
            throw new IOException("its configuration lists different layers");
        }
        ImageMaker.checkCount(archives.size());
        Blob config = blob(document);
        ImageBlobs given = manifest == null ? null : matching(manifest, config, archives, diffIds);
        if (given != null) {
            return given;
        }
        List<ImageBlobs> stored = catalog.blobs();
        for (ImageBlobs each : stored) {
            if (each.config().digest().equals(config.digest())
                    && each.all().stream().allMatch(Blob::isIntact)) {
                return held(each);
            }
        }
        List<Layer> known = new ArrayList<>();
        stored.forEach(each -> known.addAll(each.layers()));
        List<Layer> layers = new ArrayList<>();
        for (Path file : archives) {
            String diffId = diffIds.get(layers.size());
            Layer layer = firstIntact(known.stream().filter(each -> each.diffId().equals(diffId)));
            if (layer == null) {
                layer = new Layer(isCompressed(file) ? Blob.of(file) : compressed(file), diffId, 0);
                known.add(layer);
            }
            layers.add(layer);
        }
        return described(config, layers, "");
    }

    private @Nullable ImageBlobs matching(
            ManifestChoice choice, Blob config, List<Path> archives, List<String> diffIds)
            throws IOException {
        List<JsonObject> descriptors = choice.manifest().objects("layers");
        if (descriptors.size() != archives.size()) {
            return null;
        }
        List<Layer> layers = new ArrayList<>();
        for (int i = 0; i < archives.size(); i++) {
            layers.add(new Layer(claimed(descriptors.get(i), archives.get(i)), diffIds.get(i), 0));
        }
        ImageBlobs blobs =
                new ImageBlobs(
                        choice.writeTo(newFile()),
                        claimed(choice.manifest().object("config"), config.file()),
                        layers,
                        "");
        return blobs.all().stream().allMatch(Blob::isIntact) ? blobs : null;
    }

    private static Blob claimed(JsonObject descriptor, Path file) {
        return new Blob(descriptor.text("digest"), descriptor.number("size", -1), file);
    }

    // ---- files

    private ImageBlobs described(Blob config, List<Layer> layers, String origin)
            throws IOException {
        return new ImageBlobs(
                blob(ManifestFormat.OCI.write(config, layers)), config, layers, origin);
    }

    private @Nullable Layer firstIntact(Stream<Layer> layers) {
        return layers.map(this::held)
                .filter(each -> each.blob().isIntact())
                .findFirst()
                .orElse(null);
    }

    private ImageBlobs held(ImageBlobs image) {
        return new ImageBlobs(
                held(image.manifest()),
                held(image.config()),
                image.layers().stream().map(this::held).toList(),
                image.origin());
    }

    private Layer held(Layer layer) {
        return layer.with(held(layer.blob()));
    }

    private Blob held(Blob blob) {
        try {
            return blob.at(Files.createLink(newFile(), blob.file()));
        } catch (IOException | UnsupportedOperationException e) {
            return blob; // on another file system, it lasts only as long as its image
        }
    }

    private Path newFile() {
        return folder.resolve(Integer.toString(files++));
    }

    private Blob blob(byte[] document) throws IOException {
        return new Blob(Digest.of(document), document.length, Files.write(newFile(), document));
    }

    private static boolean isCompressed(Path archive) throws IOException {
        return !LayerFile.compression(archive).isEmpty();
    }

    private Blob compressed(Path archive) throws IOException {
        Path file = newFile();
        try (OutputStream out = gzip(file)) {
            LayerFile.uncompress(archive, out);
        }
        return Blob.of(file);
    }

    /** Every build waits for this, and few are pushed, so speed matters more than size. */
    private OutputStream gzip(Path file) throws IOException {
        return new ParallelGzipOutputStream(
                new FilterOutputStream(Files.newOutputStream(file)) {
                    @Override
                    public void write(byte[] bytes, int start, int length) throws IOException {
                        DiskSpace.require(folder, length);
                        out.write(bytes, start, length);
                    }
                });
    }

    @Override
    public void close() {
        FileTrees.deleteQuietly(folder);
    }
}
