package io.queztl.guests.oci;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.spec.Digest;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.base.json.JsonObject;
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
        return Objects.requireNonNull(store.layers(image));
    }

    private Path lowest(ImageStore.Image image) {
        return LayerFile.unpacked(
                image.disk().resolveSibling("."), layers(image).getFirst().diffId());
    }

    private static String read(ImageStore.Image image, String path) throws IOException {
        try (DiskFolder files = DiskFolder.open(image.diskConfig())) {
            return new String(
                    Objects.requireNonNull(files.read(path, 100)), StandardCharsets.UTF_8);
        }
    }

    private List<String> exportedDigests(ImageStore.Image image) throws IOException {
        try (ImageWork work = store.work()) {
            ImageBlobs blobs = work.export(image);
            assertThat(blobs.all()).allMatch(Blob::isIntact);
            return blobs.all().stream().map(Blob::digest).toList();
        }
    }

    private ImageStore.Image derive(String history) {
        return store.commit(
                base.diskConfig(),
                base,
                "{\"history\":[%s]}".formatted(history).getBytes(StandardCharsets.UTF_8),
                OWN);
    }

    @Test
    void sharedLayer_isPulledAndStoredOnce_andFreedWithItsLastImage() throws IOException {
        ImageStore.Image own = derive("{}");
        images.publish("", FakeImages.GZIP, lower, FakeImages.tar("b", "x"));
        registry.bodies.remove("app/blobs/" + layers(base).getFirst().digest());
        ImageStore.Image newer = store.pull(images.name());
        assertThat(layers(newer)).extracting(Layer::bytes).containsExactly(4L, 1L);
        assertThat(Files.isSameFile(lowest(newer), lowest(own))).isTrue();

        store.remove(images.name());
        store.remove(ImageReference.parse(ImageCatalog.unnamed(base.digest())));
        Path last = lowest(own);
        assertThat(Files.getAttribute(last, "unix:nlink")).isEqualTo(1);
        store.remove(OWN);
        assertThat(last).doesNotExist();
    }

    @Test
    void damagedLayer_isNotShared() throws IOException {
        byte[] content = Files.readAllBytes(lowest(base));
        content[0] ^= 1;
        Files.write(lowest(base), content);
        images.publish("", FakeImages.GZIP, lower, lower);

        ImageStore.Image newer = store.pull(images.name());
        assertThat(layers(newer)).hasSize(2);
        assertThat(read(newer, "a")).isEqualTo("four");
    }

    @Test
    void lostLayer_makesADamagedImage_whichIsPulledAgain() throws IOException {
        Files.delete(lowest(base));
        assertThat(store.damaged())
                .singleElement()
                .matches(each -> each.reason().contains("layer"));
        assertThat(read(store.obtain(images.name()), "a")).isEqualTo("four");
    }

    @Test
    void imageWithoutLayers_isUsable_andGetsThemFromAPull() throws IOException {
        Path disk = Files.createLink(folder.resolve("disk"), base.disk());
        Files.delete(base.disk().resolveSibling(LayerList.FILE));

        assertThat(store.layers(store.stored(images.name()))).isNull();
        assertThat(layers(derive("{}"))).extracting(Layer::bytes).containsExactly(4L);
        assertThat(layers(store.pull(images.name()))).hasSize(1);
        assertThat(Files.isSameFile(disk, base.disk())).isTrue();
    }

    @Test
    void movedTag_leavesItsImageUnderThePlaceholder_untilItIsNamedAgain() throws IOException {
        ImageStore.Image first = derive("{}");
        ImageStore.Image second = derive("{\"comment\":\"second\"}");
        images.publish("", FakeImages.GZIP, FakeImages.tar("b", "x"));
        store.pull(images.name());
        String dangling = ImageCatalog.unnamed(first.digest());
        assertThat(store.list())
                .extracting(ImageStore.Image::reference)
                .containsExactlyInAnyOrder(
                        OWN.toString(),
                        images.name().toString(),
                        dangling,
                        ImageCatalog.unnamed(base.digest()));

        store.name(store.stored(ImageReference.parse(dangling)), OWN);
        assertThat(store.list())
                .extracting(ImageStore.Image::reference)
                .contains(ImageCatalog.unnamed(second.digest()))
                .doesNotContain(dangling);
        assertThat(read(store.stored(ImageReference.parse(dangling)), "a")).isEqualTo("four");
    }

    @Test
    void movedTag_leavesItsImage_alsoWhenAGroupReleasesIt() throws IOException {
        ImageStore.Image first = derive("{}");
        ImageReference pinned = ImageReference.parse(ImageStore.OF_GROUPS + "web:1");
        store.name(first, pinned);
        derive("{\"comment\":\"second\"}");
        store.remove(pinned);
        assertThat(store.list()).extracting(ImageStore.Image::digest).contains(first.digest());
    }

    @Test
    void pulledBlob_isNotStored_butFetchedAgainOrCompressedAnew() throws IOException {
        assertThat(base.disk().getParent()).isDirectoryNotContaining("glob:**.layer");
        List<String> fetched = exportedDigests(base);
        assertThat(fetched).startsWith(layers(base).getFirst().digest()).endsWith(base.digest());

        registry.bodies.clear();
        List<String> compressed = exportedDigests(base);
        assertThat(compressed.get(1)).as("the id").isEqualTo(fetched.get(1));
        assertThat(compressed).doesNotContain(base.digest());
    }

    @Test
    void loadedBlob_isStoredOnlyIfItCannotBeMadeAgain() throws IOException {
        byte[] archive = FakeImages.tar("b", "x".repeat(3_000_000));
        importArchive(archive);
        ImageStore.Image imported = store.stored(OWN);
        byte[] config = imported.document();
        Path own = folder.resolve("own.gz");
        try (ImageWork work = store.work()) {
            Files.copy(work.export(imported).layers().getFirst().file(), own);
        }
        Path foreign = Files.write(folder.resolve("foreign.gz"), FakeImages.gzip(archive));
        for (Path blob : List.of(own, foreign)) {
            store.remove(OWN);
            ImageStore.Image loaded = store.make(config, List.of(blob), OWN);
            String digest = Blob.of(blob).digest();
            assertThat(exportedDigests(loaded)).startsWith(digest).endsWith(loaded.digest());
            assertThat(Files.exists(LayerFile.blob(loaded.disk().resolveSibling("."), digest)))
                    .isEqualTo(blob.equals(foreign));
        }
    }

    @Test
    void forgedLayerOfAnotherNode_isRefused() throws IOException {
        Path copy = Files.createDirectory(folder.resolve("copy"));
        for (Path file : ImageFolder.entries(base.disk().resolveSibling("."))) {
            Files.copy(file, copy.resolve(file.getFileName()));
        }
        Path layer = copy.resolve(lowest(base).getFileName());
        byte[] content = Files.readAllBytes(layer);
        content[0] ^= 1;
        Files.setLastModifiedTime(
                Files.write(layer, content), Files.getLastModifiedTime(lowest(base)));
        store.remove(images.name());

        assertThatThrownBy(() ->
                        store.adopt(OWN, base.digest(), false, home -> ImageFiles.copy(copy, home)))
                .hasMessageContaining("does not match its digest");
    }

    @Test
    void imageOfAnotherPlatform_isStored_butDoesNotRun() throws IOException {
        try (ImageWork work = store.work()) {
            byte[] config =
                    "{\"os\":\"linux\",\"architecture\":\"arm64\",\"rootfs\":{\"diff_ids\":[\"%s\"]}}"
                            .formatted(Digest.of(lower))
                            .getBytes(StandardCharsets.UTF_8);
            ImageStore.Image image = work.addImage(config, work.layers(base), OWN);
            assertThat(image.platform()).isEqualTo("linux/arm64");
            assertThatThrownBy(image::runnable).hasMessageContaining("it is for linux on arm64");
        }
    }

    @Test
    void history_hasOneEntryForEachLayer() throws IOException {
        assertThat(layers(derive("{\"empty_layer\":true}"))).hasSize(1);
        ImageStore.Image image = derive("{},{},{\"empty_layer\":true}");
        assertThat(layers(image)).hasSize(2);
        assertThat(JsonObject.parseDocument(image.document()).objects("history"))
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
        Layer layer = layers(image).getFirst();
        assertThat(layer.diffId()).isEqualTo(Digest.of(archive));
        assertThat(layer.bytes()).isEqualTo(3_000_001);
        try (ImageWork work = store.work()) {
            ImageWork.Exported exported = work.export(layer);
            assertThat(exported.layer()).isEqualTo(layer);
            try (InputStream in =
                    new GZIPInputStream(Files.newInputStream(exported.blob().file()))) {
                assertThat(in).hasBinaryContent(archive);
            }
        }
    }

    @Test
    void importOfTruncatedGzip_saysThatItIsDamaged() throws IOException {
        byte[] gzip = FakeImages.gzip(lower);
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
