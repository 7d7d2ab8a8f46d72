package io.queztl.guests.oci;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.spec.Digest;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.CommandException;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.guests.registry.RetryPolicy;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Pushes to registries that take images, refuse them, or break. */
@Timeout(300)
class ImagePushTest {
    private static final int CONTENT_BYTES = 3 << 20;
    private static final RetryPolicy PATIENCE =
            new RetryPolicy(Duration.ofMinutes(1), Duration.ofMillis(5), Duration.ofSeconds(2), 3);

    /** Bytes that are no text. */
    private static final Map<String, byte[]> ATTRIBUTES =
            Map.of("security.capability", new byte[] {1, 0, 0, 2, (byte) 0x80, (byte) 0xff, 0, 9});

    @TempDir Path folder = Path.of("");
    private final List<String> told = Collections.synchronizedList(new ArrayList<>());
    private UploadRegistry registry;
    private ImageStore store;
    private ImageStore.Image image;

    @BeforeEach
    void open() throws IOException {
        registry = new UploadRegistry();
        store = store(folder);
        byte[] random = new byte[CONTENT_BYTES];
        new Random(7).nextBytes(random);
        byte[] archive =
                FakeImages.tar("bin/x", Base64.getEncoder().encodeToString(random), ATTRIBUTES);
        Path layer = Files.write(folder.resolve("layer.tar"), archive);
        String config =
                """
                {"os":"linux","architecture":"amd64","config":{"Cmd":["/bin/x"]},
                "history":[{"created_by":"a"},{"created_by":"b","empty_layer":true}],
                "rootfs":{"type":"layers","diff_ids":["%s"]}}\
                """
                        .formatted(Digest.of(archive));
        image =
                store.make(
                        config.getBytes(StandardCharsets.UTF_8), List.of(layer), reference("app"));
    }

    private static ImageStore store(Path folder) {
        return new ImageStore(
                new CacheFolder(folder),
                new Home(Map.of("HOME", "/nonexistent")),
                PATIENCE,
                line -> {});
    }

    private ImageReference reference(String repository) {
        return ImageReference.parse(registry.host() + "/" + repository + ":1");
    }

    private ImagePush.Pushed push(String repository) {
        return new ImagePush(
                        new CacheFolder(folder),
                        new Home(Map.of("HOME", "/nonexistent")),
                        PATIENCE,
                        told::add,
                        null)
                .push(
                        image,
                        reference(repository),
                        (layer, status, done, size) -> told.add(status));
    }

    @AfterEach
    void close() throws IOException {
        registry.close();
    }

    private long parts() {
        return registry.requests.stream().filter(each -> each.startsWith("PATCH")).count();
    }

    private void assertPulled(String repository, ImagePush.Pushed pushed) throws IOException {
        ImageStore.Image pulled = store(folder.resolve("other")).pull(reference(repository));
        assertThat(pulled.digest()).isEqualTo(pushed.digest());
        assertThat(pulled.config().words(List.of())).containsExactly("/bin/x");
        assertThat(pulled.bytes()).isEqualTo(image.bytes());
        try (DiskFolder files = DiskFolder.open(pulled.diskConfig())) {
            assertThat(Objects.requireNonNull(files.find("/bin/x")).attributes())
                    .containsExactlyEntriesOf(ATTRIBUTES);
        }
    }

    @Test
    void image_isPulledAsItWas_andSentOnce() throws Exception {
        ImagePush.Pushed pushed = push("app");
        assertPulled("app", pushed);
        assertThat(pushed.digest()).isEqualTo(image.digest());
        assertThat(told).contains("Preparing", "Pushing", "Pushed");
        told.clear();
        long before = parts();
        assertThat(push("app")).isEqualTo(pushed);
        assertThat(parts()).isEqualTo(before);
        assertThat(told).containsExactly("Layer already exists");
    }

    @Test
    void imageWithoutLayers_isMountedIfItsRegistryHasThem_elsePackedAsOne() throws Exception {
        ImagePush.Pushed pushed = push("app");
        Files.delete(image.disk().resolveSibling("layers.properties"));
        assertThat(push("copy")).isEqualTo(pushed);

        registry.files.clear();
        ImagePush.Pushed packed = push("app");
        assertPulled("app", packed);
        assertThat(told).anyMatch(line -> line.contains("pushing it as one layer"));
        assertThat(push("app")).isEqualTo(packed);
    }

    @Test
    void damagedLayer_isNotSent() throws Exception {
        String diffId = Objects.requireNonNull(store.layers(image)).getFirst().diffId();
        Path layer = LayerFile.unpacked(image.disk().resolveSibling("."), diffId);
        FileTime seal = Files.getLastModifiedTime(layer);
        Files.write(layer, new byte[1], StandardOpenOption.WRITE);
        Files.setLastModifiedTime(layer, seal);
        assertThatThrownBy(() -> push("app")).hasMessageContaining("is damaged; remove the image");
        assertThat(parts()).isZero();
    }

    @Test
    void largeRequestsThatAreRefused_areMadeSmaller() throws Exception {
        registry.most = 1000;
        assertThatThrownBy(() -> push("app")).hasMessageContaining("raise its limit");
        registry.most = 1 << 20;
        long before = parts();
        assertPulled("app", push("app"));
        assertThat(parts()).isGreaterThan(before + 3);
    }

    @Test
    void brokenConnection_goesOnWhereItStopped() throws Exception {
        registry.cutAfter = 1 << 20;
        assertPulled("app", push("app"));
        assertThat(told).anyMatch(line -> line.contains("retrying"));
        long sent =
                registry.requests.stream()
                        .filter(each -> each.startsWith("PATCH"))
                        .mapToLong(each -> Long.parseLong(each.replaceFirst(".* ", "")))
                        .skip(1)
                        .limit(1)
                        .sum();
        assertThat(sent).isBetween(1L << 20, 4L << 20);
    }

    @ParameterizedTest
    @CsvSource({"201 Created", "204 No Content"})
    void partWithAnother2xx_isTaken(String status) throws Exception {
        registry.taken = status;
        assertPulled("app", push("app"));
    }

    @ParameterizedTest
    @CsvSource({"416 Range", "202 Accepted"})
    void brokenConnectionToRegistryWithoutParts_beginsAgain(String status) throws Exception {
        registry.cutAfter = 1 << 20;
        registry.laterParts = status;
        assertPulled("app", push("app"));
    }

    @Test
    void mount_asksForBothScopes() throws Exception {
        registry.tokens = true;
        push("app");
        assertPulled("copy", push("copy"));
        assertThat(told).contains("Mounted from app");
    }

    @ParameterizedTest
    @CsvSource({"401 Who", "403 Denied"})
    void refusedMount_isUploaded(String status) throws Exception {
        push("app");
        registry.mounts = status;
        assertPulled("copy", push("copy"));
        assertThat(told).doesNotContain("Mounted from app");
    }

    @Test
    void olderRegistry_getsItsOwnTypes() throws Exception {
        registry.old = true;
        assertPulled("app", push("app"));
        assertThat(new String(registry.files.get("app/manifests/1"), StandardCharsets.UTF_8))
                .contains("vnd.docker.distribution.manifest.v2+json")
                .doesNotContain("oci");
    }

    @Test
    void pulledImage_keepsItsLayersInItsRegistry() throws Exception {
        ImagePush.Pushed pushed = push("app");
        Path other = folder.resolve("other");
        image = store(other).pull(reference("app"));
        store(other).name(image, reference("copy"));
        long before = parts();
        ImagePush.Pushed copy =
                new ImagePush(
                                new CacheFolder(other),
                                new Home(Map.of("HOME", "/nonexistent")),
                                PATIENCE,
                                told::add,
                                null)
                        .push(
                                image,
                                reference("copy"),
                                (layer, status, done, size) -> told.add(status));
        assertThat(copy).isEqualTo(pushed);
        assertThat(parts()).isEqualTo(before);
        assertThat(told).contains("Mounted from app");
        assertPulled("copy", pushed);
    }

    @ParameterizedTest
    @CsvSource({
        "401 Who, requires a login",
        "403 No, denied write access",
        "404 None, does not accept images for app",
        "500 Broken, HTTP status 500"
    })
    void refusals_areASentence(String status, String sentence) {
        registry.refusal = status;
        assertThatThrownBy(() -> push("app"))
                .isInstanceOf(CommandException.class)
                .hasMessageStartingWith("cannot push image " + reference("app") + ": ")
                .hasMessageContaining(sentence)
                .hasMessageEndingWith(".");
    }
}
