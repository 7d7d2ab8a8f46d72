package io.queztl.guests.oci;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class StepStoreTest {
    private static final int PIECE = 1 << 18;

    private CacheFolder cache;
    private ImageStore images;
    private StepStore store;

    @BeforeEach
    void open(@TempDir Path folder) {
        cache = new CacheFolder(folder.resolve("cache"));
        Home home = new Home(Map.of("XDG_DATA_HOME", folder.resolve("data").toString()));
        images = new ImageStore(cache, home, _ -> {});
        store = new StepStore(cache);
    }

    private Layer keep(String key, String content) throws IOException {
        try (ImageWork work = images.work()) {
            Layer layer = work.add(out -> out.write(FakeImages.tar("file", content.repeat(PIECE))));
            store.keep(key, new StepStore.Step(Instant.EPOCH, layer), work);
            return layer;
        }
    }

    private boolean isStored(Layer layer) throws IOException {
        try (ImageWork work = images.work()) {
            return work.take(layer);
        }
    }

    private List<String> keys() throws IOException {
        return store.list().stream().map(StepStore.Entry::key).toList();
    }

    @Test
    void layer_staysWhileAStepOrABuildHasIt() throws Exception {
        Layer layer = keep("a", "x");
        keep("b", "x");
        store.used(List.of("a", "b"));
        assertThat(store.find("a")).isEqualTo(new StepStore.Step(Instant.EPOCH, layer));
        assertThat(store.list().getFirst().bytes()).isGreaterThanOrEqualTo(PIECE);
        assertThat(store.list().getLast().bytes()).isZero();
        store.delete(List.of("a"));
        try (ImageWork build = images.work()) {
            assertThat(build.take(layer)).isTrue();
            store.clear();
            assertThat(store.find("b")).isNull();
            try (DiskFolder files = DiskFolder.open(RootDisk.config(build.disk(List.of(layer))))) {
                assertThat(files.read("/file", PIECE)).hasSize(PIECE);
            }
        }
        assertThat(isStored(layer)).isFalse();
    }

    @Test
    void cachedDisk_needsItsLayers_andIsIgnoredWhenDamaged() throws Exception {
        List<Layer> layers = List.of(keep("a", "x"));
        try (ImageWork build = images.work()) {
            store.keepDisk("d", build.disk(layers), layers);
        }
        store.trim();
        try (ImageWork build = images.work();
                DiskFolder files =
                        DiskFolder.open(
                                RootDisk.config(
                                        Objects.requireNonNull(
                                                store.takeDisk("d", layers, build))))) {
            assertThat(files.read("/file", PIECE)).hasSize(PIECE).containsOnly('x');
        }
        Files.writeString(store.folder().resolve("d.disk/disk.layers"), "short");
        try (ImageWork build = images.work()) {
            assertThat(store.takeDisk("d", layers, build)).isNull();
        }
        store.delete(List.of("a"));
        assertThat(isStored(layers.getFirst())).isFalse();
    }

    @Test
    void littleRoom_keepsTheFirstStepsOfTheLastBuild() throws Exception {
        Layer old = keep("old", "o");
        store.used(List.of("old"));
        List<String> build = List.of("1", "2", "3", "4", "5");
        for (String key : build) {
            keep(key, key);
        }
        store.used(build);
        new StepStore(cache, 7 * PIECE / 2).trim();
        assertThat(keys()).containsExactly("1", "2", "3");
        assertThat(isStored(old)).isFalse();
    }

    @Test
    void damagedRecordsAndOldDisks_areSwept() throws Exception {
        Layer layer = keep("a", "x");
        String record = Files.readString(store.folder().resolve("a.step"));
        List<Path> others =
                List.of(
                        Files.writeString(
                                store.folder().resolve("half.step"), record.substring(0, 20)),
                        Files.writeString(
                                store.folder().resolve("out.step"),
                                record.replace(layer.diffId(), "../x")),
                        Files.writeString(store.folder().resolve("old.qcow2"), "disk"));
        assertThat(keys()).containsExactly("a");
        store.trim();
        assertThat(others).noneMatch(Files::exists);
        assertThat(isStored(layer)).isTrue();
    }

    @Test
    void recordOfVersion1_isRead() throws Exception {
        try (InputStream in = StepStoreTest.class.getResourceAsStream("step-1.json")) {
            Files.copy(Objects.requireNonNull(in), store.folder().resolve("a.step"));
        }
        assertThat(store.find("a"))
                .isEqualTo(
                        new StepStore.Step(
                                Instant.parse("2027-01-05T19:00:00Z"),
                                new Layer(
                                        "sha256:" + "a".repeat(64),
                                        5,
                                        "sha256:" + "b".repeat(64),
                                        90,
                                        "gzip",
                                        "")));
    }
}
