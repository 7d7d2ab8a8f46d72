package io.queztl.guests.oci;

import static io.queztl.guests.oci.FakeImages.GZIP;
import static io.queztl.guests.oci.FakeImages.gzip;
import static io.queztl.guests.oci.FakeImages.tar;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.spec.Digest;
import io.queztl.base.CommandException;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.guests.oci.FakeRegistry.Fault;
import io.queztl.guests.registry.RetryPolicy;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Pulls through registries that are busy, connections that break and disks that lie. */
@Timeout(300)
class PullFaultsTest {
    /** As much as a client reads at a time. */
    private static final int LOST = 1 << 14;

    private static final int LAYER_BYTES = 300_000;

    @TempDir Path folder = Path.of("");
    private final List<String> told = Collections.synchronizedList(new ArrayList<>());
    private FakeRegistry registry;
    private FakeImages images;
    private ImageStore store;
    private byte[] layer = new byte[0];
    private String layerPath = "";

    @BeforeEach
    void open() throws IOException {
        registry = new FakeRegistry(false);
        images = new FakeImages(registry);
        store = store(Duration.ofMinutes(1));
        byte[] random = new byte[LAYER_BYTES];
        new Random(7).nextBytes(random);
        byte[] archive = tar("x", Base64.getEncoder().encodeToString(random));
        images.publish("", GZIP, archive, tar("y", "small"));
        layer = gzip(archive);
        layerPath = "app/blobs/" + Digest.of(layer);
    }

    private ImageStore store(Duration silence) {
        return new ImageStore(
                new CacheFolder(folder),
                new Home(Map.of("HOME", folder.toString())),
                new RetryPolicy(silence, Duration.ofMillis(5), Duration.ofSeconds(2), 3),
                told::add);
    }

    @AfterEach
    void close() throws IOException {
        registry.close();
    }

    private void fail(String path, Fault... faults) {
        registry.faults.put(path, Collections.synchronizedList(new ArrayList<>(List.of(faults))));
    }

    /** The part of the large layer that each request for it wanted. */
    private List<String> parts() {
        return registry.details.stream()
                .filter(request -> request.line().contains(layerPath))
                .map(request -> request.header("range"))
                .toList();
    }

    /**
     * Each request for the large layer begins where the bytes had ended that came before. The
     * client may lose the last of them when a connection breaks, and then asks for those again.
     */
    private void assertContinued(int... ends) {
        List<String> parts = parts();
        assertThat(parts).hasSize(ends.length);
        for (int n = 0; n < ends.length; n++) {
            assertThat(ends[n] - from(parts.get(n))).as("%s", parts).isBetween(0, n * LOST);
        }
    }

    private static int from(String part) {
        String digits = part.replaceAll("\\D", "");
        return digits.isEmpty() ? 0 : Integer.parseInt(digits);
    }

    @Test
    void busyRegistry_isAskedAgain() throws Exception {
        fail(
                "app/manifests/1",
                Fault.status("503 Busy\nRetry-After: 0"),
                Fault.status("429 Slow down"));
        fail(layerPath, Fault.status("502 Bad gateway"));
        assertThat(store.pull(images.name()).disk()).isRegularFile();
        assertThat(told)
                .anyMatch(line ->
                        line.matches("the registry returned HTTP status 503 .*retrying in 1 s"));
    }

    @Test
    void brokenConnection_isContinued() throws Exception {
        fail(layerPath, Fault.cutAfter(100_000), Fault.cutAfter(70_000), Fault.cutAfter(70_000));
        assertThat(store.pull(images.name()).disk()).isRegularFile();
        assertContinued(0, 100_000, 170_000, 240_000);
        assertThat(folder.resolve("images/layers")).isEmptyDirectory();
    }

    @Test
    void registryWithoutParts_isAskedForAllAgain() throws Exception {
        registry.ranges = false;
        fail(layerPath, Fault.cutAfter(100_000));
        assertThat(store.pull(images.name()).disk()).isRegularFile();
        assertContinued(0, 100_000);
    }

    @Test
    void stalledConnection_isGivenUpAndContinued() throws Exception {
        fail(layerPath, Fault.stallAfter(100_000));
        assertThat(store(Duration.ofMillis(1500)).pull(images.name()).disk()).isRegularFile();
        assertThat(parts()).startsWith("", "bytes=100000-");
        assertThat(told).anyMatch(line -> line.startsWith("its registry sent nothing for"));
    }

    @Test
    void pullThatFails_isContinuedByTheNext() throws Exception {
        fail(layerPath, Fault.cutAfter(100_000), Fault.status("500 A"), Fault.status("500 B"));
        assertThatThrownBy(() -> store.pull(images.name()))
                .isInstanceOf(CommandException.class)
                .hasMessageContaining("HTTP status 500 (registry message: no? luck)");
        registry.details.clear();
        assertThat(store.pull(images.name()).disk()).isRegularFile();
        assertThat(parts()).hasSize(1);
        assertThat(from(parts().getFirst())).isBetween(100_000 - LOST, 100_000);
        assertThat(registry.details).as("the other layer is there").hasSize(3);
    }

    @Test
    void damagedRemains_areFetchedAnew() throws Exception {
        Path kept = folder.resolve("images/layers");
        Files.createDirectories(kept);
        String name = Digest.of(layer).substring("sha256:".length());
        Files.write(kept.resolve(name), new byte[1000]);
        assertThat(store.pull(images.name()).disk()).isRegularFile();
        assertThat(parts()).containsExactly("bytes=1000-", "");
        assertThat(store.remove(images.name())).isTrue();
        Files.createDirectories(kept);
        Files.write(kept.resolve(name), new byte[LAYER_BYTES * 2]);
        assertThat(store.pull(images.name()).disk()).isRegularFile();
    }

    @Test
    void badLayer_endsThePull_withoutWaitingForTheOthers() throws Exception {
        byte[] archive = tar("x", Base64.getEncoder().encodeToString(new byte[LAYER_BYTES]));
        images.publish("", GZIP, tar("../x", "hostile"), archive);
        fail("app/blobs/" + Digest.of(gzip(archive)), Fault.stallAfter(100));
        assertThatThrownBy(() -> store.pull(images.name()))
                .hasMessageContaining("points outside its root");
        assertThat(told).noneMatch(line -> line.startsWith("sent nothing"));
    }

    @Test
    void refusals_areSentences() {
        String host = registry.host();
        Map<String, String> sentences =
                Map.of(
                        "429 Slow\nRetry-After: 3600",
                        "rate limit was reached; try again in 60 minutes, or log in with 'docker"
                                + " login "
                                + host,
                        "403 No",
                        "denied read access; ask the image's owner",
                        "404 None",
                        "the registry has no such image (registry message: no? luck)",
                        "418 Teapot",
                        "the registry returned HTTP status 418");
        sentences.forEach((status, sentence) -> {
            fail("app/manifests/1", Fault.status(status));
            assertThatThrownBy(() -> store.pull(images.name())).hasMessageContaining(sentence);
        });
        fail("app/manifests/1", Fault.status("401 Who?"), Fault.status("401 Who?"));
        assertThatThrownBy(() -> store.pull(images.name()))
                .hasMessageContaining(
                        "the registry requires a login; run 'docker login " + host + "'");
        assertThat(told).noneMatch(line -> line.contains("retrying"));
    }
}
