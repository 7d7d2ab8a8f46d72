package io.queztl.guests.oci;

import static io.queztl.guests.oci.FakeImages.GZIP;
import static io.queztl.guests.oci.FakeImages.gzip;
import static io.queztl.guests.oci.FakeImages.tar;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.spec.Digest;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** What tools put into registries: indexes of all kinds, and manifests with little in them. */
@Timeout(300)
class ManifestChoiceTest {
    private static final String NOTE =
            """
            {"digest":"sha256:%s","platform":{"os":"unknown","architecture":"unknown"},
            "annotations":{"vnd.docker.reference.type":"attestation-manifest"}}\
            """
                    .formatted("0".repeat(64));

    @TempDir Path folder = Path.of("");
    private FakeRegistry registry;
    private FakeImages images;
    private ImageStore store;

    @BeforeEach
    void open() throws IOException {
        registry = new FakeRegistry(false);
        images = new FakeImages(registry);
        store =
                new ImageStore(
                        new CacheFolder(folder),
                        new Home(Map.of("HOME", folder.toString())),
                        line -> {});
    }

    @AfterEach
    void close() throws IOException {
        registry.close();
    }

    private String index(String... entries) {
        return images.manifest("{\"manifests\":[%s]}".formatted(String.join(",", entries)));
    }

    private static String entry(String digest, String platform) {
        return platform.isEmpty()
                ? "{\"digest\":\"%s\"}".formatted(digest)
                : "{\"digest\":\"%s\",\"platform\":%s}".formatted(digest, platform);
    }

    private static String amd64(String variant) {
        return "{\"os\":\"linux\",\"architecture\":\"amd64\",\"variant\":\"%s\"}"
                .formatted(variant);
    }

    @Test
    void nestedIndexes_notesAndVariants_leadToTheImage() throws Exception {
        String newer = images.publish("", GZIP, tar("x", "v2"));
        String newest = images.publish("", GZIP, tar("x", "v4"));
        String inner = index(NOTE, entry(newest, amd64("v4")), entry(newer, amd64("v2")));
        String outer = index(entry(inner, ""), NOTE);
        assertThat(outer).isNotEqualTo(inner);
        assertThat(store.pull(images.name()).digest()).isEqualTo(newer);
        String plain = images.publish("", GZIP, tar("x", "plain"));
        index(
                entry(newer, amd64("v2")),
                entry(plain, "{\"os\":\"linux\",\"architecture\":\"amd64\"}"));
        assertThat(store.pull(images.name()).digest()).isEqualTo(plain);
    }

    @Test
    void entriesWithoutPlatform_areAskedThemselves() throws Exception {
        String right = images.publish("", GZIP, tar("x", "y"));
        String arm =
                images.manifest(
                        "{\"config\":{\"digest\":\"%s\"},\"layers\":[]}"
                                .formatted(
                                        images.blob(
                                                "{\"os\":\"linux\",\"architecture\":\"arm64\"}")));
        String artifact =
                images.manifest(
                        "{\"config\":{\"mediaType\":\"application/vnd.oci.empty.v1+json\"}}");
        index(entry(artifact, ""), entry(arm, ""), entry(right, ""));
        assertThat(store.pull(images.name()).digest()).isEqualTo(right);
        index(entry(artifact, ""), entry(arm, ""), NOTE);
        assertThatThrownBy(() -> store.pull(images.name()))
                .hasMessageContaining("not available for linux/amd64, only for linux/arm64.");
        // An index that is its own entry cannot be made, but one of many levels can.
        String level = right;
        for (int i = 0; i < 20; i++) {
            level = index(entry(level, ""));
        }
        assertThatThrownBy(() -> store.pull(images.name()))
                .hasMessageContaining("not available for linux/amd64");
    }

    @Test
    void artifacts_areNamed() {
        images.manifest(
                """
                {"schemaVersion":2,"artifactType":"application/vnd.example.sbom",
                "config":{"mediaType":"application/vnd.oci.empty.v1+json","size":2},
                "layers":[{"mediaType":"text/plain"}]}\
                """);
        assertThatThrownBy(() -> store.pull(images.name()))
                .hasMessageContaining(
                        "it is not an image, but an artifact of type"
                                + " 'application/vnd.example.sbom'");
        images.manifest("{\"schemaVersion\":1,\"fsLayers\":[]}");
        assertThatThrownBy(() -> store.pull(images.name()))
                .hasMessageContaining("Docker's obsolete schema 1");
    }

    /** Tools leave out whatever they do not need, and some write null for nothing. */
    @Test
    void missingFields_areFilledIn() throws Exception {
        byte[] layer = gzip(tar("bin/x", "y"));
        String config = images.blob("{\"config\":null,\"history\":null}");
        images.manifest(
                "{\"config\":{\"digest\":\"%s\"},\"annotations\":null,\"layers\":[{\"digest\":\"%s\",\"size\":%d}]}"
                        .formatted(config, images.blob(layer), layer.length));
        ImageStore.Image image = store.pull(images.name());
        assertThat(image.config().words(List.of("sh"))).containsExactly("sh");
        assertThat(image.account().user()).isZero();
        assertThat(image.config().workingFolder()).isEqualTo("/");
    }

    @Test
    void longerDigests_areChecked() throws Exception {
        byte[] archive = tar("bin/x", "y");
        byte[] layer = gzip(archive);
        String sum = Digest.of(layer, "sha512:");
        registry.bodies.put("app/blobs/" + sum, layer);
        String config =
                images.blob(
                        "{\"rootfs\":{\"diff_ids\":[\"%s\"]}}"
                                .formatted(Digest.of(archive, "sha512:")));
        images.manifest(
                "{\"config\":{\"digest\":\"%s\"},\"layers\":[{\"digest\":\"%s\",\"size\":%d}]}"
                        .formatted(config, sum, layer.length));
        assertThat(sum).hasSize(7 + 128);
        assertThat(store.pull(images.name()).disk()).isRegularFile();
    }

    @Test
    void manyLayers_areTaken_tooManyAreNumbered() throws Exception {
        byte[][] layers = new byte[131][];
        for (int i = 0; i < layers.length; i++) {
            layers[i] = tar("file" + i, "y");
        }
        images.publish("", GZIP, layers);
        assertThat(store.pull(images.name()).bytes()).isEqualTo(131);
        images.publish("", GZIP, Collections.nCopies(1025, layers[0]).toArray(byte[][]::new));
        assertThatThrownBy(() -> store.pull(images.name()))
                .hasMessageContaining("it has 1025 layers, and the limit is 1024");
    }
}
