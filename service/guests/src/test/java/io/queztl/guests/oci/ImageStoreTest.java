package io.queztl.guests.oci;

import static io.queztl.guests.oci.FakeImages.GZIP;
import static io.queztl.guests.oci.FakeImages.gzip;
import static io.queztl.guests.oci.FakeImages.tar;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.spec.Digest;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.CommandException;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Pulling from a registry that is right, wrong or hostile. */
@Timeout(120)
class ImageStoreTest {
    @TempDir Path folder = Path.of("");
    private FakeRegistry registry;
    private FakeImages images;
    private ImageStore store;

    @BeforeEach
    void open() throws IOException {
        use(new FakeRegistry(false));
    }

    private void use(FakeRegistry fake) throws IOException {
        if (registry != null) {
            registry.close();
        }
        registry = fake;
        images = new FakeImages(fake);
        store =
                new ImageStore(
                        new CacheFolder(folder),
                        new Home(
                                Map.of(
                                        "HOME",
                                        folder.toString(),
                                        "http_proxy",
                                        "http://203.0.113.1:1")),
                        line -> {});
    }

    @AfterEach
    void close() throws IOException {
        registry.close();
    }

    private void assertRefused(String part) throws IOException {
        assertThatThrownBy(() -> store.pull(images.name()))
                .isInstanceOf(CommandException.class)
                .hasMessageStartingWith("cannot use image " + images.name() + ": ")
                .hasMessageContaining(part)
                .hasMessageEndingWith(".");
        try (var files = Files.walk(folder)) {
            assertThat(files.map(f -> f.getFileName().toString()))
                    .noneMatch(name -> name.matches("(sha256|\\.new|\\.spool|\\.part).*"));
        }
    }

    @Test
    void image_isPulledOnce() throws Exception {
        String digest =
                images.publish(
                        "app:staff",
                        GZIP,
                        tar("etc/passwd", "app:x:1000:1000::/home/app:/bin/sh\n"),
                        tar("etc/group", "staff:x:50:\n"));
        ImageStore.Image image = store.obtain(images.name());
        assertThat(image.digest()).isEqualTo(digest);
        assertThat(image.account()).isEqualTo(new Account(1000, 50, List.of(), "/home/app"));
        assertThat(image.config().words(List.of())).containsExactly("/bin/x", "y");
        assertThat(image.config().words(List.of("z"))).containsExactly("z");
        assertThat(image.disk()).isRegularFile();
        int requests = registry.requests.size();
        assertThat(store.obtain(images.name())).isEqualTo(image);
        assertThat(registry.requests).hasSize(requests);
        assertThat(store.list()).containsExactly(image);
        assertThat(store.remove(images.name())).isTrue();
        assertThat(store.remove(images.name())).isFalse();
        assertThat(image.disk()).doesNotExist();
    }

    @Test
    void layers_areToldAsDockerDoes() throws Exception {
        byte[] first = tar("a", "1");
        byte[] second = tar("b", "2");
        String digest = images.publish("", GZIP, first, second);
        List<String> told = new ArrayList<>();
        ImageStore.Image image =
                store.pull(
                        images.name(),
                        (layer, status, done, size) -> {
                            if (size == 0) {
                                told.add(Digest.shown(layer) + ": " + status);
                            }
                        });
        assertThat(image.digest()).isEqualTo(digest);
        String one = Digest.of(gzip(first)).substring(7, 19);
        String two = Digest.of(gzip(second)).substring(7, 19);
        assertThat(told)
                .containsExactly(
                        one + ": Pulling fs layer",
                        two + ": Pulling fs layer",
                        one + ": Download complete",
                        two + ": Download complete",
                        one + ": Pull complete",
                        two + ": Pull complete");
    }

    @Test
    void index_givesTheImageForThisMachine() throws Exception {
        String digest = images.publish("", "application/vnd.oci.image.layer.v1.tar", tar("x", "y"));
        images.manifest(
                """
                {"manifests":[{"digest":"sha256:00","platform":{"os":"linux","architecture":"arm64"}},
                {"digest":"%s","platform":{"os":"linux","architecture":"amd64"}}]}\
                """
                        .formatted(digest));
        assertThat(store.pull(images.name()).digest()).isEqualTo(digest);
        images.manifest(
                "{\"manifests\":[{\"digest\":\"x\",\"platform\":{\"os\":\"linux\",\"architecture\":\"arm64\"}}]}");
        assertThatThrownBy(() -> store.pull(images.name()))
                .hasMessageContaining("not available for linux/amd64, only for linux/arm64");
    }

    @Test
    void tokens_areFetchedAndNotGivenToOthers() throws Exception {
        use(new FakeRegistry(true));
        images.publish("", GZIP, tar("x", "y"));
        try (FakeRegistry other = new FakeRegistry(false)) {
            for (String path : List.copyOf(registry.bodies.keySet())) {
                if (path.startsWith("app/blobs/")) {
                    other.bodies.put(path, registry.bodies.get(path));
                    registry.redirects.put(path, "http://" + other.host() + "/v2/" + path);
                }
            }
            assertThat(store.pull(images.name()).disk()).isRegularFile();
            assertThat(registry.requests)
                    .contains("/token?service=s&scope=x%3Ay ")
                    .anyMatch(r -> r.endsWith(" Bearer " + registry.token()));
            assertThat(other.requests).hasSize(2).allMatch(r -> r.endsWith(" "));
        }
    }

    @Test
    void wrongDigests_areRefused() throws Exception {
        String digest = images.publish("", GZIP, tar("x", "y"));
        String layer = Digest.of(gzip(tar("x", "y")));
        byte[] bad = gzip(tar("x", "y"));
        bad[bad.length - 9] ^= 1;
        registry.bodies.put("app/blobs/" + layer, bad);
        assertRefused("not match");
        registry.bodies.put("app/blobs/" + layer, Arrays.copyOf(bad, bad.length - 1));
        assertRefused("the registry sent %d".formatted(bad.length - 1));
        registry.bodies.put("app/blobs/" + layer, Arrays.copyOf(bad, bad.length + 1));
        assertRefused("the registry sent more");
        registry.bodies.put("app/manifests/" + digest, new byte[] {'{', '}'});
        assertThatThrownBy(
                        () -> store.pull(ImageReference.parse(registry.host() + "/app@" + digest)))
                .hasMessageContaining("not match");
    }

    @Test
    void hostileLayers_areRefused() throws Exception {
        images.publish("", GZIP, tar("../../x", "y"));
        assertRefused("its layer 1 is invalid: the path ../../x points outside its root");
        images.publish("", "application/x-secret", tar("x", "y"));
        assertRefused("has the unsupported media type 'application/x-secret'");
        byte[] half = Arrays.copyOf(gzip(tar("x", "y".repeat(5000))), 40);
        images.manifest(
                """
                {"config":{"digest":"%s"},"layers":[{"mediaType":"%s","digest":"%s","size":40}]}\
                """
                        .formatted(
                                images.blob(
                                        """
                                        {"os":"linux","architecture":"amd64","rootfs":{"diff_ids":["%s"]}}\
                                        """
                                                .formatted(Digest.of(half))
                                                .getBytes(StandardCharsets.UTF_8)),
                                GZIP,
                                images.blob(half)));
        assertRefused("its layer 1 is invalid: its compressed data is damaged");
    }

    @Test
    void documentsThatAreNone_areRefused() throws Exception {
        images.manifest("<html>");
        assertRefused("not valid JSON");
        images.manifest("{}");
        assertRefused("its manifest is not an image manifest");
        images.manifest("x".repeat(5 << 20));
        assertRefused("larger than 4 MiB");
        registry.bodies.clear();
        assertRefused("the registry has no such image");
        registry.redirects.put("app/manifests/1", "/v2/app/manifests/1");
        assertRefused("redirected");
        registry.redirects.put("app/manifests/1", "file:///etc/passwd");
        assertRefused("redirected");
    }

    @Test
    void registryThatIsNotThere_isASentence() throws Exception {
        registry.close();
        assertRefused("cannot be reached");
    }

    @Test
    void names_areFilledIn() {
        assertThat(ImageReference.parse("alpine:3.20"))
                .hasToString("docker.io/library/alpine:3.20");
        assertThat(ImageReference.parse("me/app")).hasToString("docker.io/me/app:latest");
        assertThat(ImageReference.parse("localhost/app")).hasToString("localhost/app:latest");
        assertThat(ImageReference.parse("r.example:5000/a/b:c"))
                .hasToString("r.example:5000/a/b:c");
        String digest = "sha256:" + "0".repeat(64);
        assertThat(ImageReference.parse("a:b@" + digest))
                .hasToString("docker.io/library/a@" + digest);
        for (String bad : List.of("", "A", "../x", "a//b", "a:b:c", "a@sha256:1", "-", "x y/z")) {
            assertThatThrownBy(() -> ImageReference.parse(bad))
                    .isInstanceOf(CommandException.class);
        }
    }
}
