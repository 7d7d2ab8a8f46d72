package io.queztl.guests.oci;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.spec.Digest;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.zip.GZIPInputStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** How the store keeps, shares and regains the layers of images. */
class ImageBlobsTest {
    private static final ImageReference OWN = ImageReference.parse("own:1");

    @TempDir Path folder = Path.of("");

    private FakeRegistry registry;
    private FakeImages images;
    private ImageStore store;
    private byte[] lower;
    private ImageStore.Image base;

    @BeforeEach
    void pull() throws IOException {
        registry = new FakeRegistry(false);
        images = new FakeImages(registry);
        store = new ImageStore(new CacheFolder(folder), new Home(Map.of()), _ -> {});
        lower = FakeImages.tar("a", "four");
        images.publish("", FakeImages.GZIP, lower);
        base = store.pull(images.name());
    }

    @AfterEach
    void close() throws IOException {
        registry.close();
    }

    private List<Layer> layers(ImageStore.Image image) {
        return Objects.requireNonNull(store.blobs(image)).layers();
    }

    private Path lowest(ImageStore.Image image) {
        return layers(image).getFirst().blob().file();
    }

    private ImageStore.Image derive(String history) {
        return store.make(
                new ChangedDisk(base.diskConfig(), base, "", false),
                "{\"history\":[%s]}".formatted(history).getBytes(StandardCharsets.UTF_8),
                OWN);
    }

    @Test
    void sharedLayer_isPulledAndStoredOnce_andFreedWithItsLastImage() throws IOException {
        ImageStore.Image own = derive("{}");
        images.publish("", FakeImages.GZIP, lower, FakeImages.tar("b", "x"));
        registry.bodies.remove("app/blobs/" + layers(base).getFirst().blob().digest());
        ImageStore.Image newer = store.pull(images.name());
        assertThat(layers(newer)).extracting(Layer::bytes).containsExactly(4L, 1L);
        assertThat(Files.isSameFile(lowest(newer), lowest(own))).isTrue();

        store.remove(images.name());
        Path last = lowest(own);
        assertThat(Files.getAttribute(last, "unix:nlink")).isEqualTo(1);
        store.remove(OWN);
        assertThat(last).doesNotExist();
    }

    @Test
    void damagedLayer_isNotShared() throws IOException {
        Files.write(lowest(base), new byte[(int) Files.size(lowest(base))]);
        images.publish("", FakeImages.GZIP, lower, lower);
        assertThat(layers(store.pull(images.name())))
                .hasSize(2)
                .allMatch(each -> each.blob().isIntact());
    }

    @Test
    void imageWithoutLayers_isUsable_andGetsThemFromAPull() throws IOException {
        Path disk = Files.createLink(folder.resolve("disk"), base.disk());
        Files.delete(lowest(base));
        assertThat(store.blobs(store.stored(images.name()))).isNull();
        assertThat(layers(derive("{}"))).extracting(Layer::bytes).containsExactly(4L);

        assertThat(layers(store.pull(images.name()))).hasSize(1);
        assertThat(Files.isSameFile(disk, base.disk())).isTrue();
    }

    @Test
    void history_hasOneEntryForEachLayer() throws IOException {
        assertThat(layers(derive("{\"empty_layer\":true}"))).hasSize(1);
        ImageBlobs blobs =
                Objects.requireNonNull(store.blobs(derive("{},{},{\"empty_layer\":true}")));
        assertThat(blobs.layers()).hasSize(2);
        assertThat(blobs.config().document().objects("history"))
                .extracting(each -> each.names().contains("empty_layer"))
                .containsExactly(false, true, false, true);
    }

    @Test
    void archiveWithoutManifest_getsTheDigestOfTheStoredImage() throws IOException {
        byte[] config = Files.readAllBytes(base.disk().resolveSibling("config.json"));
        Path plain = Files.write(folder.resolve("layer.tar"), lower);
        assertThat(store.make(config, List.of(plain), OWN).digest()).isEqualTo(base.digest());
    }

    private String importArchive(byte[] archive) {
        return store.importArchive(
                new ByteArrayInputStream(archive),
                layer ->
                        "{\"rootfs\":{\"diff_ids\":[\"%s\"]}}"
                                .formatted(layer)
                                .getBytes(StandardCharsets.UTF_8),
                OWN);
    }

    @Test
    void importedLayer_isTheWholeArchive_withItsPadding() throws IOException {
        byte[] archive = Arrays.copyOf(FakeImages.tar("a", "x".repeat(3_000_001)), 4 << 20);
        String id = importArchive(archive);

        ImageStore.Image image = store.stored(OWN);
        assertThat(Blob.of(image.disk().resolveSibling("config.json")).digest()).isEqualTo(id);
        assertThat(layers(image))
                .containsExactly(new Layer(Blob.of(lowest(image)), Digest.of(archive), 3_000_001));
        try (InputStream in = new GZIPInputStream(Files.newInputStream(lowest(image)))) {
            assertThat(in).hasBinaryContent(archive);
        }
    }

    @Test
    void importOfTruncatedGzip_saysThatItIsDamaged() throws IOException {
        byte[] gzip = Files.readAllBytes(lowest(base));
        try (InputStream in =
                new GZIPInputStream(new ByteArrayInputStream(gzip, 0, gzip.length / 2))) {
            assertThatThrownBy(() -> store.importArchive(in, _ -> new byte[0], OWN))
                    .hasMessageContaining("its compressed data is damaged");
        }
    }

    @Test
    void truncatedImport_keepsTheOldImage_andLeavesNoFiles() {
        importArchive(lower);
        assertThatThrownBy(() -> importArchive(Arrays.copyOf(lower, 514)))
                .hasMessageContaining("it ends in the middle of a file");
        assertThat(layers(store.stored(OWN)))
                .extracting(Layer::diffId)
                .containsExactly(Digest.of(lower));
        assertThat(new CacheFolder(folder).folder("runs"))
                .isDirectoryNotContaining(Files::isDirectory);
    }
}
