package io.queztl.guests.oci;

import io.queztl.api.spec.Digest;
import io.queztl.api.spec.ImageConfig;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.files.FileTrees;
import io.queztl.base.json.JsonObject;
import io.queztl.images.partition.DiskFormatException;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Reasons;
import io.queztl.vmm.config.DiskConfig;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Makes images from the layers of an {@link ImageWork}. Only their last step takes the lock. */
final class ImageMaker {
    /** Eight times Docker's limit. */
    private static final int MAX_LAYERS = 1024;

    /** Docker refuses an image with more layers. */
    private static final int MAX_DEPTH = 125;

    private final ImageWork work;
    private final ImageCatalog catalog;

    /**
     * What an image is made of.
     *
     * @param digest of the manifest
     * @param built whether it was built or committed here
     */
    record Source(
            String digest, byte[] manifest, byte[] config, List<Layer> layers, boolean built) {
        /** Describes an image with a manifest of our own. */
        static Source of(byte[] config, List<Layer> layers, boolean built) {
            byte[] manifest = ManifestFormat.OCI.write(config, layers);
            return new Source(Digest.of(manifest), manifest, config, layers, built);
        }

        /** Whether its manifest describes the blobs of these layers. */
        boolean hasBlobsOf(List<Layer> others) {
            return layers.stream()
                    .map(Layer::digest)
                    .toList()
                    .equals(others.stream().map(Layer::digest).toList());
        }
    }

    ImageMaker(ImageWork work) {
        this.work = work;
        catalog = work.catalog();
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

    /** Names the layer in the failure of its unpacking, unless the host's disk is full. */
    static IOException invalid(int index, IOException e, Path folder) {
        return DiskSpace.isBlamed(e, folder)
                ? e
                : new IOException(
                        "its layer %d is invalid: %s".formatted(index + 1, Reasons.withFile(e)), e);
    }

    /** Adds a layer with the changes of a container to those of its image, if that has room. */
    Source commit(DiskConfig disk, ImageStore.@Nullable Image image, byte[] document)
            throws IOException {
        ImageStore.Image base = image;
        LayerList stored = base == null ? null : catalog.layers(base.digest());
        List<Layer> layers = new ArrayList<>();
        int steps = 0;
        if (base != null && stored != null && stored.layers().size() < MAX_DEPTH) {
            layers.addAll(work.layers(base));
            steps = JsonObject.parseDocument(base.document()).objects("history").size();
        } else {
            base = null;
        }
        ImageHistory history =
                new ImageHistory(JsonObject.parseDocument(document), steps, layers.size());
        if (base == null || history.changesFiles()) {
            layers.add(
                    work.add(base == null ? null : base.diskConfig(), disk, DiskChanges.OF_ENGINE));
        }
        return Source.of(history.configuration(layers), layers, true);
    }

    /**
     * Unpacks the layers of an image archive.
     *
     * @param manifest kept if it describes these files; null if the archive has none
     */
    Source load(byte[] config, List<Path> archives, @Nullable ManifestChoice manifest)
            throws IOException {
        List<String> diffIds = ImageConfig.parse(config).layers();
        if (diffIds.size() != archives.size() || !diffIds.stream().allMatch(Digest::isOne)) {
            throw new IOException("its configuration lists different layers");
        }
        checkCount(archives.size());
        List<Layer> described =
                manifest == null ? null : described(manifest, config, archives, diffIds);
        List<Layer> layers = new ArrayList<>();
        for (int i = 0; i < archives.size(); i++) {
            layers.add(
                    described == null
                            ? load(archives.get(i), diffIds.get(i))
                            : work.add(described.get(i), archives.get(i)));
        }
        if (manifest != null && described != null) {
            return new Source(manifest.digest(), manifest.bytes(), config, layers, false);
        }
        Source same = stored(config);
        return same != null ? same : Source.of(config, layers, false);
    }

    /** Returns null unless a manifest describes these files. */
    private static @Nullable List<Layer> described(
            ManifestChoice choice, byte[] config, List<Path> archives, List<String> diffIds) {
        JsonObject stated = choice.manifest().object("config");
        List<JsonObject> descriptors = choice.manifest().objects("layers");
        if (descriptors.size() != archives.size()
                || !Digest.of(config, stated.text("digest")).equals(stated.text("digest"))
                || stated.number("size", -1) != config.length) {
            return null;
        }
        List<Layer> layers = new ArrayList<>();
        for (int i = 0; i < archives.size(); i++) {
            try {
                layers.add(Layer.described(descriptors.get(i), diffIds.get(i)));
            } catch (IOException e) {
                return null;
            }
            if (!layers.getLast().at(archives.get(i)).isIntact()) {
                return null;
            }
        }
        return layers;
    }

    /** A layer that is stored keeps its blob, so that registries need not receive it again. */
    private Layer load(Path archive, String diffId) throws IOException {
        for (Layer known : catalog.knownLayers(diffId)) {
            if ((known.isPlain() || !known.compression().isEmpty()) && work.take(known)) {
                return known;
            }
        }
        if (!LayerFile.compression(archive).isEmpty()) {
            Blob blob = Blob.of(archive);
            return work.add(new Layer(diffId, 0, blob.digest(), blob.size(), "", ""), archive);
        }
        try (InputStream in = LayerFile.uncompressed(Files.newInputStream(archive))) {
            return work.add(in, diffId);
        }
    }

    /** Returns a stored image with this configuration, whose digest a copy should keep. */
    private @Nullable Source stored(byte[] config) throws IOException {
        List<String> diffIds = ImageConfig.parse(config).layers();
        for (LayerList each : catalog.layerLists()) {
            String digest = ImageFolder.digestOf(each.home());
            if (each.layers().stream().map(Layer::diffId).toList().equals(diffIds)
                    && each.isComplete(digest)
                    && ImageFiles.has(each.home().resolve(ImageFiles.CONFIG), config)) {
                byte[] manifest = Files.readAllBytes(each.home().resolve(ImageFiles.MANIFEST));
                return new Source(digest, manifest, config, each.layers(), false);
            }
        }
        return null;
    }

    /**
     * Stores an image that cannot be pulled.
     *
     * @param name null for an image known only by its id
     */
    ImageStore.Image add(Source source, @Nullable ImageReference name) throws IOException {
        List<String> diffIds = source.layers.stream().map(Layer::diffId).toList();
        if (!ImageConfig.parse(source.config).layers().equals(diffIds)) {
            throw new IOException("its configuration lists different layers");
        }
        checkCount(diffIds.size());
        String reference = name == null ? ImageCatalog.unnamed(source.digest) : name.toString();
        Path early = catalog.isWhole(source.digest) ? null : draft(source, null);
        return catalog.locked(() ->
                catalog.addOwn(
                        reference,
                        source.digest,
                        true,
                        home ->
                                ImageFiles.copy(
                                        early != null ? early : draft(source, null), home)));
    }

    /**
     * Returns a new folder with all files of an image.
     *
     * @param stacked has the layers already; null if none has
     */
    Path draft(Source source, @Nullable ImageDisk stacked) throws IOException {
        ImageConfig config = ImageConfig.parse(source.config);
        Path home = disk(source.layers, config.volumes(), stacked);
        try (DurableFiles.Draft _ = DurableFiles.draft(home);
                DiskFolder files = DiskFolder.open(RootDisk.config(home.resolve(ImageDisk.NAME)))) {
            Files.write(home.resolve(ImageFiles.CONFIG), source.config);
            Files.write(home.resolve(ImageFiles.MANIFEST), source.manifest);
            ImageFiles.storeFacts(
                    Account.ofImage(config.user(), (path, most) -> readIfUsable(files, path, most)),
                    source.layers.stream().mapToLong(Layer::bytes).sum(),
                    source.built,
                    home);
            new LayerList(home, source.layers, ImageDisk.key(source.layers, config.volumes()))
                    .write();
        }
        return home;
    }

    /** An image with an oversized {@code /etc/passwd} counts as one without. */
    private static byte @Nullable [] readIfUsable(DiskFolder files, String path, int most)
            throws IOException {
        try {
            return files.read(path, most);
        } catch (DiskFormatException e) {
            return null;
        }
    }

    /** Returns a new folder with some layers and their disk, which a stored image may have. */
    Path disk(List<Layer> layers, List<String> volumes, @Nullable ImageDisk stacked)
            throws IOException {
        String key = ImageDisk.key(layers, volumes);
        LayerList similar = similar(layers, key);
        Path other = similar == null ? null : similar.home().resolve(ImageDisk.NAME);
        Path home = Files.createDirectory(work.newFile());
        try (DurableFiles.Draft _ = DurableFiles.draft(home)) {
            for (Layer layer : layers) {
                work.linkInto(layer, home);
            }
        }
        if (similar != null && other != null && similar.disk().equals(key) && reuse(other, home)) {
            return home;
        }
        ImageDisk disk = stacked != null ? stacked : new ImageDisk();
        for (int i = 0; stacked == null && i < layers.size(); i++) {
            try {
                disk.add(layers.get(i), home);
            } catch (IOException e) {
                throw invalid(i, e, home);
            }
        }
        disk.write(home, key, volumes, other);
        return home;
    }

    /** Links a disk, unless it has just been deleted or has other files of the same layers. */
    private boolean reuse(Path disk, Path home) throws IOException {
        Path links = Files.createDirectory(work.newFile());
        try {
            ImageDisk.link(disk, links.resolve(ImageDisk.NAME));
            List<Path> added = new ArrayList<>();
            for (Path file : ImageFolder.entries(links)) {
                Path own = home.resolve(file.getFileName());
                if (!Files.exists(own)) {
                    added.add(file);
                } else if (LayerFile.isPart(own) && Files.size(own) != Files.size(file)) {
                    return false;
                }
            }
            for (Path file : added) {
                Files.move(file, home.resolve(file.getFileName()));
            }
            return true;
        } catch (IOException e) {
            Files.deleteIfExists(home.resolve(ImageDisk.NAME));
            return false;
        } finally {
            FileTrees.deleteQuietly(links);
        }
    }

    /** Returns the image with this disk, or else the newest with the most of these layers. */
    private @Nullable LayerList similar(List<Layer> layers, String key) throws IOException {
        return catalog.layerLists().stream()
                .filter(each -> each.common(layers) > 0)
                .filter(each -> Files.exists(each.home().resolve(ImageDisk.NAME)))
                .max(
                        Comparator.<LayerList, Boolean>comparing(each -> each.disk().equals(key))
                                .thenComparing(each -> each.common(layers))
                                .thenComparing(each -> each.home().toFile().lastModified()))
                .orElse(null);
    }
}
