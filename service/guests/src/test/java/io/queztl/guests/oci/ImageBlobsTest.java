package io.queztl.guests.oci;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.spec.ImageReference;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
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
}
