package io.queztl.guests.oci;

import io.queztl.api.spec.Digest;
import io.queztl.base.files.FileTrees;
import io.queztl.base.json.JsonObject;
import io.queztl.linux.DurableFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * An image as registries and archives hold it. The store keeps these files beside the image's disk
 * ({@code docs/formats/image-store.md}). Images share a layer by hard links, so it is freed with
 * the last of them.
 *
 * @param layers lowest first
 * @param origin identifies the disks that the top layer was packed from; empty if unknown
 */
public record ImageBlobs(Blob manifest, Blob config, List<Layer> layers, String origin) {
    static final String MANIFEST = "manifest.json";
    static final String LAYER_SUFFIX = ".layer";
    private static final String FACTS = "layers.properties";
    private static final String VERSION = "1";

    /** Copies the list. */
    public ImageBlobs {
        layers = List.copyOf(layers);
    }

    /** Returns the media type of the manifest. */
    public String mediaType() throws IOException {
        return ManifestFormat.typeOf(manifest.document());
    }

    /** Returns the layers, the configuration and the manifest. */
    public List<Blob> all() {
        return Stream.concat(layers.stream().map(Layer::blob), Stream.of(config, manifest))
                .toList();
    }

    /** Returns where the folder of an image has a layer. */
    static Path layerFile(Path home, String digest) {
        return home.resolve(digest.replace(':', '-') + LAYER_SUFFIX);
    }

    /**
     * Reads the folder of an image. Only the lengths of the layers are checked.
     *
     * @param digest of its manifest
     * @return null if the image was stored without its layers, or any is lost
     */
    static @Nullable ImageBlobs read(Path home, String digest) {
        try {
            Properties facts = ImageFiles.load(home.resolve(FACTS));
            Blob manifest = blob(digest, home.resolve(MANIFEST));
            if (!VERSION.equals(facts.getProperty("version")) || !manifest.isIntact()) {
                return null;
            }
            JsonObject document = manifest.document();
            Blob config =
                    blob(document.object("config").text("digest"), home.resolve(ImageFiles.CONFIG));
            List<String> diffIds = config.document().object("rootfs").texts("diff_ids");
            List<Layer> layers = new ArrayList<>();
            for (JsonObject each : document.objects("layers")) {
                String sum = each.text("digest");
                if (!Digest.isOne(sum)) {
                    return null;
                }
                int i = layers.size();
                layers.add(
                        new Layer(
                                new Blob(sum, each.number("size", -1), layerFile(home, sum)),
                                i < diffIds.size() ? diffIds.get(i) : "",
                                Long.parseLong(facts.getProperty("bytes." + i, ""))));
            }
            return config.isIntact() && layers.stream().map(Layer::blob).allMatch(Blob::isPresent)
                    ? new ImageBlobs(manifest, config, layers, facts.getProperty("origin", ""))
                    : null;
        } catch (IOException | NumberFormatException e) {
            return null;
        }
    }

    private static Blob blob(String digest, Path file) throws IOException {
        return new Blob(digest, Files.size(file), file);
    }

    /**
     * Adds the manifest and the layers to the folder of an image; the file that {@link #read} needs
     * comes last.
     */
    void writeTo(Path home) throws IOException {
        FileTrees.deleteQuietly(home.resolve(FACTS));
        Properties facts = new Properties();
        facts.setProperty("version", VERSION);
        facts.setProperty("origin", origin);
        for (int i = 0; i < layers.size(); i++) {
            facts.setProperty("bytes." + i, Long.toString(layers.get(i).bytes()));
            Blob blob = layers.get(i).blob();
            share(blob.file(), layerFile(home, blob.digest()));
        }
        byte[] document = Files.readAllBytes(manifest.file());
        FileTrees.deleteQuietly(home.resolve(MANIFEST));
        DurableFiles.write(home.resolve(MANIFEST), document);
        ImageFiles.store(facts, home.resolve(FACTS));
    }

    /**
     * Puts a layer into an image's folder, as a link to the equal file of a neighbouring image if
     * there is one.
     */
    static void share(Path layer, Path target) throws IOException {
        FileTrees.deleteQuietly(target);
        Path source = layer;
        try (var images = Files.list(target.resolveSibling(".."))) {
            for (Path image : images.toList()) {
                Path other = image.resolve(target.getFileName());
                if (Files.isRegularFile(other)
                        && Files.isReadable(other)
                        && Files.mismatch(layer, other) < 0) {
                    source = other;
                    break;
                }
            }
        }
        BuildDisks.link(source, target);
        DurableFiles.sync(target);
    }
}
