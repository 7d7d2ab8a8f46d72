package io.queztl.guests.oci;

import io.queztl.api.spec.Digest;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.CommandException;
import io.queztl.base.json.JsonObject;
import io.queztl.guests.oci.ImageWork.Exported;
import io.queztl.images.compress.ParallelGzipOutputStream;
import io.queztl.linux.Reasons;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Gets the blobs of layers back, which are mostly not stored. That of a built layer is compressed
 * again, with the same result. That of a pulled one is downloaded again, or else compressed anew.
 */
final class ImageExport {
    private final ImageStore store;

    /** By the digest that was asked for. Guarded by this. */
    private final Map<String, Exported> done = new HashMap<>();

    /** The repositories that have failed once. Guarded by this. */
    private final Set<String> unavailable = new HashSet<>();

    ImageExport(ImageStore store) {
        this.store = store;
    }

    static IOException damaged(Layer layer) {
        return new IOException(
                ("its layer %s is damaged; remove the images that have it, then pull, build or load"
                                + " them again")
                        .formatted(Digest.shown(layer.digest())));
    }

    /** Returns the documents and layers of a stored image, without touching its blobs. */
    static ImageMaker.Source source(ImageWork work, ImageStore.Image image) throws IOException {
        if (work.catalog().layers(image.digest()) instanceof LayerList stored) {
            byte[] manifest = Files.readAllBytes(stored.home().resolve(ImageFiles.MANIFEST));
            String id = JsonObject.parseDocument(manifest).object("config").text("digest");
            byte[] config = image.document();
            if (!Digest.of(config, id).equals(id)) {
                throw new IOException("its configuration is damaged; pull, build or load it again");
            }
            return new ImageMaker.Source(image.digest(), manifest, config, stored.layers(), false);
        }
        List<Layer> layers = work.layers(image);
        ImageHistory history = new ImageHistory(JsonObject.parseDocument(image.document()), 0, 0);
        return ImageMaker.Source.of(history.configuration(layers), layers, false);
    }

    ImageBlobs of(ImageWork work, ImageStore.Image image) throws IOException {
        ImageMaker.Source source = source(work, image);
        List<Layer> layers = new ArrayList<>();
        List<Blob> blobs = new ArrayList<>();
        for (Layer layer : source.layers()) {
            Exported exported = of(work, layer);
            layers.add(exported.layer());
            blobs.add(exported.blob());
        }
        if (!source.hasBlobsOf(layers)) {
            source = ImageMaker.Source.of(source.config(), layers, false);
        }
        String id = JsonObject.parseDocument(source.manifest()).object("config").text("digest");
        return new ImageBlobs(
                blob(work, source.digest(), source.manifest()),
                blob(work, id, source.config()),
                blobs);
    }

    private static Blob blob(ImageWork work, String digest, byte[] document) throws IOException {
        return new Blob(digest, document.length, Files.write(work.newFile(), document));
    }

    synchronized Exported of(ImageWork work, Layer layer) throws IOException {
        Exported exported = done.get(layer.digest());
        if (exported == null) {
            exported = make(work, layer);
            done.put(layer.digest(), exported);
        }
        return exported;
    }

    private Exported make(ImageWork work, Layer layer) throws IOException {
        if (work.takeBlob(layer) instanceof Blob stored && stored.isIntact()) {
            return new Exported(layer, stored);
        }
        Path file = work.newFile();
        if (layer.isPlain()) {
            try (OutputStream out = work.create(file)) {
                writeArchive(work, layer, out);
            }
            return new Exported(layer, layer.at(file));
        }
        return download(layer, file) ? new Exported(layer, layer.at(file)) : compress(work, layer);
    }

    private boolean download(Layer layer, Path file) throws IOException {
        if (layer.source().isEmpty() || unavailable.contains(layer.source())) {
            return false;
        }
        DiskSpace.require(file.resolveSibling(".").normalize(), layer.size());
        try {
            store.pulls().downloadAgain(ImageReference.parse(layer.source()), layer, file);
            return true;
        } catch (IOException | CommandException e) {
            unavailable.add(layer.source());
            Files.deleteIfExists(file);
            store.report(
                    "cannot download layers from %s again (%s); compressing them anew, which may change the image's digest but not its id"
                            .formatted(layer.source(), Reasons.of(e)));
            return false;
        }
    }

    /** Returns a layer with our own gzip of its archive. */
    static Exported compress(ImageWork work, Layer layer) throws IOException {
        Path file = work.newFile();
        try (OutputStream out = new ParallelGzipOutputStream(work.create(file))) {
            writeArchive(work, layer, out);
        }
        Blob blob = Blob.of(file);
        return new Exported(
                new Layer(layer.diffId(), layer.bytes(), blob.digest(), blob.size(), "gzip", ""),
                blob);
    }

    private static void writeArchive(ImageWork work, Layer layer, OutputStream out)
            throws IOException {
        if (!work.takeUnpacked(layer.diffId())) {
            throw damaged(layer);
        }
        Path file = LayerFile.unpacked(work.folder(), layer.diffId());
        if (!LayerFile.writeArchive(file, layer.diffId(), out).equals(layer.diffId())) {
            // Without its seal, no pull reuses it.
            boolean _ = file.toFile().setLastModified(System.currentTimeMillis());
            throw damaged(layer);
        }
    }
}
