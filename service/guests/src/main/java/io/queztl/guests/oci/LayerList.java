package io.queztl.guests.oci;

import io.queztl.base.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import org.jspecify.annotations.Nullable;

/**
 * The layers of a stored image ({@code docs/formats/image-store.md}).
 *
 * @param home the image's folder
 * @param layers lowest first
 * @param disk the {@linkplain ImageDisk#key key} of its layered disk; empty if it has none
 */
record LayerList(Path home, List<Layer> layers, String disk) {
    static final String FILE = "layers.properties";

    /** Returns null if the image was stored without its layers, or the list is damaged. */
    static @Nullable LayerList read(Path home) {
        try {
            Properties facts = ImageFiles.load(home.resolve(FILE));
            return switch (facts.getProperty("version", "")) {
                case "1" -> readVersion1(home, facts);
                case "2" -> read(home, facts);
                default -> null;
            };
        } catch (IOException | IllegalArgumentException e) {
            return null;
        }
    }

    private static LayerList read(Path home, Properties facts) throws IOException {
        List<Layer> layers = new ArrayList<>();
        int count = Integer.parseInt(facts.getProperty("count", ""));
        for (int i = 0; i < count; i++) {
            String[] fields = facts.getProperty("layer." + i, "").split(",", -1);
            if (fields.length != 6 || fields[0].isEmpty()) {
                throw new IOException("a layer is incomplete");
            }
            layers.add(
                    new Layer(
                            fields[0],
                            Long.parseLong(fields[1]),
                            fields[2],
                            Long.parseLong(fields[3]),
                            fields[4],
                            fields[5]));
        }
        return new LayerList(home, List.copyOf(layers), facts.getProperty("disk", ""));
    }

    /** Such an image has the blob of each layer, and no unpacked ones. */
    private static LayerList readVersion1(Path home, Properties facts) throws IOException {
        List<String> diffIds = document(home, ImageFiles.CONFIG).object("rootfs").texts("diff_ids");
        List<Layer> layers = new ArrayList<>();
        for (JsonObject each : document(home, ImageFiles.MANIFEST).objects("layers")) {
            int i = layers.size();
            Layer layer = Layer.described(each, i < diffIds.size() ? diffIds.get(i) : "");
            layers.add(
                    new Layer(
                            layer.diffId(),
                            Long.parseLong(facts.getProperty("bytes." + i, "")),
                            layer.digest(),
                            layer.size(),
                            LayerFile.compression(LayerFile.blob(home, layer.digest())),
                            ""));
        }
        return new LayerList(home, List.copyOf(layers), "");
    }

    private static JsonObject document(Path home, String name) throws IOException {
        return JsonObject.parseDocument(Files.readAllBytes(home.resolve(name)));
    }

    /** Whether the folder has the manifest with this digest, and a file of each layer. */
    boolean isComplete(String digest) {
        Path manifest = home.resolve(ImageFiles.MANIFEST);
        return new Blob(digest, manifest.toFile().length(), manifest).isIntact()
                && layers.stream().allMatch(this::hasFile);
    }

    private boolean hasFile(Layer layer) {
        return layer.at(LayerFile.blob(home, layer.digest())).isPresent()
                || !layer.diffId().isEmpty()
                        && Files.isRegularFile(LayerFile.unpacked(home, layer.diffId()));
    }

    /** Returns how many of the lowest layers two images have in common. */
    int common(List<Layer> others) {
        int count = 0;
        while (count < Math.min(layers.size(), others.size())
                && layers.get(count).diffId().equals(others.get(count).diffId())) {
            count++;
        }
        return count;
    }

    void write() throws IOException {
        Properties facts = new Properties();
        facts.setProperty("version", "2");
        facts.setProperty("disk", disk);
        facts.setProperty("count", Integer.toString(layers.size()));
        for (int i = 0; i < layers.size(); i++) {
            Layer layer = layers.get(i);
            facts.setProperty(
                    "layer." + i,
                    String.join(
                            ",",
                            layer.diffId(),
                            Long.toString(layer.bytes()),
                            layer.digest(),
                            Long.toString(layer.size()),
                            layer.compression(),
                            layer.source()));
        }
        ImageFiles.store(facts, home.resolve(FILE));
    }
}
