package io.queztl.guests.oci;

import io.queztl.api.spec.Digest;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.WorkFolder;
import io.queztl.guests.registry.LayerProgress;
import io.queztl.images.compress.CopyingInputStream;
import io.queztl.images.compress.ParallelGzipOutputStream;
import io.queztl.linux.DataMap;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.SparseCopy;
import io.queztl.vmm.config.DiskConfig;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A private folder for the layers of one pull, build, load or push. It links those that are stored
 * and unpacks the others, without the store's lock. What it returns is valid until it is closed,
 * even if the images that it came from are deleted meanwhile. Any thread may call.
 *
 * <p>The messages of its exceptions are clauses about the image.
 */
public final class ImageWork implements AutoCloseable {
    private static final int BUFFER = 1 << 16;

    private final ImageStore store;
    private final ImageCatalog catalog;
    private final Path folder;
    private final AtomicInteger files = new AtomicInteger();
    private final ImageExport export;

    /** Writes an uncompressed tar archive. */
    @FunctionalInterface
    public interface Archive {
        /** Writes all of it, and may close the stream. */
        void writeTo(OutputStream out) throws IOException;
    }

    /** A layer, and a file with its blob. */
    public record Exported(Layer layer, Blob blob) {}

    ImageWork(ImageStore store, ImageCatalog catalog, CacheFolder cache) throws IOException {
        this.store = store;
        this.catalog = catalog;
        folder = WorkFolder.make(cache.folder("runs"), "run-");
        export = new ImageExport(store);
    }

    Path folder() {
        return folder;
    }

    ImageCatalog catalog() {
        return catalog;
    }

    /** Returns a name that is free. */
    Path newFile() {
        return folder.resolve(Integer.toString(files.getAndIncrement()));
    }

    /** Creates a file whose writes leave free space for other programs. */
    OutputStream create(Path file) throws IOException {
        return new BufferedOutputStream(DiskSpace.guarded(file), 4 * BUFFER);
    }

    // ---- new layers

    /** Makes a layer of an archive. The same archive gives the same digest. */
    public Layer add(Archive archive) throws IOException {
        Path file = newFile();
        try {
            try (OutputStream out = create(file)) {
                archive.writeTo(out);
            }
            try (InputStream in = Files.newInputStream(file)) {
                return add(in, "");
            }
        } finally {
            Files.deleteIfExists(file);
        }
    }

    /**
     * Makes a layer of the difference between two disks.
     *
     * @param before null for a layer with all files
     * @param ignored absolute paths whose changes are left out
     */
    public Layer add(@Nullable DiskConfig before, DiskConfig after, Set<String> ignored)
            throws IOException {
        try (DiskFolder old = before == null ? null : DiskFolder.open(before);
                DiskFolder now = DiskFolder.open(after)) {
            return add(out -> new LayerDiff(old, now, ignored).write(out));
        }
    }

    /**
     * Makes a layer of an uncompressed archive. Other CPUs compress it meanwhile, only to learn the
     * digest of its blob.
     *
     * @param diffId the expected digest; empty if unknown
     */
    Layer add(InputStream archive, String diffId) throws IOException {
        MessageDigest sum = Digest.start();
        LayerFile.Counter blob =
                new LayerFile.Counter(new DigestOutputStream(OutputStream.nullOutputStream(), sum));
        LayerFile.Unpacked files;
        try (OutputStream gzip = new ParallelGzipOutputStream(blob)) {
            files =
                    unpack(
                            new BufferedInputStream(new CopyingInputStream(archive, gzip), BUFFER),
                            diffId);
        }
        return new Layer(files.diffId(), files.bytes(), Digest.end(sum), blob.total(), "gzip", "");
    }

    /**
     * Makes a layer of a local blob, which is checked against the description. The blob is stored,
     * too, unless it can be made or fetched again.
     *
     * @param blob may be hard-linked, and must not change
     */
    public Layer add(Layer described, Path blob) throws IOException {
        if (!described.at(blob).isIntact()) {
            throw new IOException("its blob does not match its digest");
        }
        Layer layer = unpack(described, Files.newInputStream(blob), blob);
        for (Layer known : catalog.knownLayers(layer.diffId())) {
            if (known.digest().equals(layer.digest()) && !known.source().isEmpty()) {
                return known;
            }
        }
        if (!layer.isPlain() && !LayerFile.isOwnGzip(blob)) {
            ImageFiles.share(blob, LayerFile.blob(folder, layer.digest()), List.of());
        }
        return layer;
    }

    /**
     * Unpacks a blob from a stream, which it closes.
     *
     * @param file has the blob once the stream has ended
     */
    Layer unpack(Layer described, InputStream blob, Path file) throws IOException {
        LayerFile.Unpacked files;
        try (InputStream archive = LayerFile.uncompressed(blob)) {
            files = unpack(archive, described.diffId());
        }
        return new Layer(
                files.diffId(),
                files.bytes(),
                described.digest(),
                described.size(),
                LayerFile.compression(file),
                described.source());
    }

    private LayerFile.Unpacked unpack(InputStream archive, String diffId) throws IOException {
        Path file = newFile();
        try {
            LayerFile.Unpacked layer = LayerFile.unpack(archive, diffId, file);
            if (!takeUnpacked(layer.diffId())) {
                DurableFiles.sync(file);
                link(file, LayerFile.unpacked(folder, layer.diffId()), _ -> true);
            }
            return layer;
        } finally {
            Files.deleteIfExists(file);
            Files.deleteIfExists(DataMap.beside(file));
        }
    }

    /**
     * Downloads those layers of a repository that are not stored, several at a time.
     *
     * @param reader has the login for it
     */
    public List<Layer> fetch(
            ImageStore reader,
            ImageReference repository,
            List<Layer> described,
            LayerProgress listener)
            throws IOException {
        return reader.pulls().fetch(this, repository, described, listener);
    }

    // ---- stored layers

    /**
     * Returns the layers of an image, which all have a media type. One that was stored without
     * layers has all its files in one.
     */
    public List<Layer> layers(ImageStore.Image image) throws IOException {
        LayerList stored = catalog.layers(image.digest());
        if (stored == null) {
            return List.of(add(null, image.diskConfig(), Set.of()));
        }
        List<Layer> layers = new ArrayList<>();
        for (Layer each : stored.layers()) {
            Layer layer = take(each) ? each : unpackStored(each, stored.home());
            boolean typed = layer.isPlain() || !layer.compression().isEmpty();
            layers.add(typed ? layer : ImageExport.compress(this, layer).layer());
        }
        return layers;
    }

    /** Unpacks a layer of a folder of version 1, which then keeps the result for the next time. */
    private Layer unpackStored(Layer described, Path home) throws IOException {
        Blob blob = takeBlob(described);
        if (blob == null) {
            throw ImageExport.damaged(described);
        }
        Layer layer = unpack(described, Files.newInputStream(blob.file()), blob.file());
        String diffId = layer.diffId();
        ImageFiles.share(
                LayerFile.unpacked(folder, diffId), LayerFile.unpacked(home, diffId), List.of());
        return layer;
    }

    /** Gets a layer from any image or the build cache; false if it is gone or damaged. */
    public boolean take(Layer layer) throws IOException {
        boolean found = takeUnpacked(layer.diffId());
        if (found) {
            Blob _ = takeBlob(layer);
        }
        return found;
    }

    boolean takeUnpacked(String diffId) throws IOException {
        return !diffId.isEmpty() && take(LayerFile.unpacked(folder, diffId), LayerFile::isSound);
    }

    /** Returns the stored blob of a layer, whose digest is unchecked; null if there is none. */
    @Nullable Blob takeBlob(Layer layer) throws IOException {
        Path name = LayerFile.blob(folder, layer.digest());
        return take(name, file -> layer.at(file).isPresent()) ? layer.at(name) : null;
    }

    private boolean take(Path name, Predicate<Path> usable) throws IOException {
        synchronized (this) {
            if (Files.exists(name)) {
                return true;
            }
        }
        for (Path place : catalog.places()) {
            Path file = place.resolve(name.getFileName());
            if (file.toFile().isFile() && link(file, name, usable)) {
                return true;
            }
        }
        return false;
    }

    private synchronized boolean link(Path file, Path name, Predicate<Path> usable)
            throws IOException {
        if (Files.exists(name)) {
            return true;
        }
        try {
            SparseCopy.linkOrCopy(file, name);
        } catch (NoSuchFileException e) {
            return false;
        }
        if (usable.test(name)) {
            return true;
        }
        Files.delete(name);
        return false;
    }

    /** Durably gives a folder its own links to the files of a layer. */
    public void keep(Layer layer, Path target) throws IOException {
        linkInto(layer, target);
        DurableFiles.syncFolder(target);
    }

    void linkInto(Layer layer, Path target) throws IOException {
        if (!takeUnpacked(layer.diffId())) {
            throw ImageExport.damaged(layer);
        }
        for (String name : layer.fileNames()) {
            if (Files.exists(folder.resolve(name))) {
                ImageFiles.share(folder.resolve(name), target.resolve(name), List.of());
            }
        }
    }

    // ---- results

    /** Returns a disk with the files of some layers, and the folders that every guest needs. */
    public Path disk(List<Layer> layers) throws IOException {
        return new ImageMaker(this).disk(layers, List.of(), null).resolve(ImageDisk.NAME);
    }

    /**
     * Returns a layer with its blob. If that can be neither made nor fetched again, the archive is
     * compressed anew, and the layer that is returned has another digest.
     */
    public Exported export(Layer layer) throws IOException {
        return export.of(this, layer);
    }

    /**
     * Returns the blobs of a stored image. One without layers gets a single one, and another id.
     */
    public ImageBlobs export(ImageStore.Image image) throws IOException {
        return export.of(this, image);
    }

    /**
     * Stores an image that was built.
     *
     * @param config its configuration, for any platform, which lists these layers
     * @param name null for an image known only by its id
     * @throws io.queztl.base.CommandException if that fails
     */
    public ImageStore.Image addImage(
            byte[] config, List<Layer> layers, @Nullable ImageReference name) {
        return ImageStore.guarded(
                name,
                () -> new ImageMaker(this).add(ImageMaker.Source.of(config, layers, true), name));
    }

    @Override
    public void close() {
        FileTrees.deleteQuietly(folder);
    }
}
