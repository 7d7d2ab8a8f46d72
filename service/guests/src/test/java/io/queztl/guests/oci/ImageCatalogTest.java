package io.queztl.guests.oci;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.spec.Digest;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ImageCatalogTest {
    private static final byte[] CONFIG =
            "{\"os\":\"linux\",\"architecture\":\"amd64\"}".getBytes(StandardCharsets.UTF_8);
    private static final String BUILT = ImageCatalog.digestOfBuilt(CONFIG);
    private static final String PULLED = Digest.of(new byte[1]);
    private static final ImageReference MINE = ImageReference.parse("mine");
    private static final ImageReference OTHER = ImageReference.parse("other");

    @TempDir Path cache;
    @TempDir Path data;
    private final List<String> said = new ArrayList<>();

    private ImageStore store() {
        return new ImageStore(
                new CacheFolder(cache),
                new Home(Map.of("XDG_DATA_HOME", data.toString())),
                said::add);
    }

    /** Writes an image as the versions did that had all of them in the cache. */
    private void writeOld(ImageReference name, String digest) throws IOException {
        Path home = Files.createDirectories(cache.resolve("images/" + digest.replace(':', '-')));
        Files.write(home.resolve("config.json"), CONFIG);
        Files.writeString(home.resolve("disk.raw"), "disk".repeat(1024));
        Files.writeString(
                home.resolve("image.properties"), "version=1\nuser=0\ngroup=0\nbytes=4\n");
        Files.createDirectories(cache.resolve("images/names"));
        Files.writeString(
                nameFile(cache, name), "reference=%s\nmanifest=%s\n".formatted(name, digest));
    }

    private static Path nameFile(Path root, ImageReference name) {
        String sum = Digest.of(name.toString().getBytes(StandardCharsets.UTF_8)).substring(7);
        return root.resolve("images/names/" + sum + ".properties");
    }

    private void assertSurviveTheCache(ImageReference... names) {
        FileTrees.deleteQuietly(cache.resolve("images"));
        assertThat(store().list()).hasSize(names.length);
        for (ImageReference name : names) {
            assertThat(store().stored(name).disk()).hasContent("disk".repeat(1024));
        }
    }

    @Test
    void oldStore_isMovedByTheFirstLookUp() throws IOException {
        writeOld(MINE, BUILT);
        writeOld(OTHER, PULLED);
        assertThat(store().stored(MINE).disk()).startsWith(data);
        assertThat(nameFile(cache, MINE)).doesNotExist();
        assertSurviveTheCache(MINE, OTHER);
    }

    @Test
    void oldStore_isMovedToAnotherFileSystem() throws IOException {
        Path local = cache;
        cache = Files.createTempDirectory(Path.of("/dev/shm"), "queztl");
        try {
            assertThat(Files.getAttribute(cache, "unix:dev"))
                    .isNotEqualTo(Files.getAttribute(local, "unix:dev"));
            writeOld(MINE, BUILT);
            writeOld(OTHER, PULLED);
            assertThat(store().list()).hasSize(2);
            assertThat(cache.resolve("images").toFile().list()).containsExactly("names");
            assertSurviveTheCache(MINE, OTHER);
        } finally {
            FileTrees.deleteQuietly(cache);
        }
    }

    @Test
    void interruptedMove_isFinished() throws IOException {
        writeOld(MINE, BUILT);
        store().list();
        // One crash before the old name was removed, one in the middle of a copy.
        writeOld(MINE, BUILT);
        writeOld(OTHER, PULLED);
        Files.createDirectories(data.resolve("queztl/images/.new-1"));
        assertThat(store().list()).hasSize(2);
        assertSurviveTheCache(MINE, OTHER);
    }

    @Test
    void unusableDataFolder_leavesTheImageUsableAndWarns() throws IOException {
        writeOld(MINE, BUILT);
        Files.writeString(data.resolve("queztl"), "no folder");
        assertThat(store().stored(MINE).disk()).startsWith(cache);
        assertThat(said).singleElement().asString().contains("do not delete the cache");
        Files.delete(data.resolve("queztl"));
        store().list();
        assertSurviveTheCache(MINE);
    }

    @Test
    void tagOfAPulledImage_survivesTheCache() throws IOException {
        writeOld(OTHER, PULLED);
        new ImageFolder(cache.resolve("images")).setName(OTHER.toString(), PULLED);
        store().name(store().stored(OTHER), MINE);
        assertSurviveTheCache(MINE);
    }

    @ParameterizedTest
    @ValueSource(strings = {"config.json", "image.properties", "disk.raw"})
    void emptyFile_makesADamagedImageThatIsNeitherPulledNorSwept(String file) throws IOException {
        writeOld(MINE, BUILT);
        writeOld(OTHER, PULLED);
        Path home = store().stored(MINE).disk().resolveSibling(file);
        Files.writeString(home, "");
        assertThat(store().damaged()).singleElement().matches(each -> each.reason().contains(file));
        assertThatThrownBy(() -> store().obtain(MINE)).hasMessageContaining("it is damaged");
        assertThat(store().remove(OTHER)).isTrue();
        assertThat(home).exists();
        assertThat(store().remove(MINE)).isTrue();
        assertThat(home).doesNotExist();
    }

    @Test
    void damagedName_keepsItsImageAndIsRemovedAsListed() throws IOException {
        writeOld(MINE, BUILT);
        writeOld(OTHER, PULLED);
        Path disk = store().stored(MINE).disk();
        Files.writeString(nameFile(data.resolve("queztl"), MINE), "\\u");
        store().remove(OTHER);
        assertThat(disk).exists();
        String listed = store().damaged().getFirst().reference();
        assertThat(store().remove(ImageReference.parse(listed))).isTrue();
        assertThat(store().damaged()).isEmpty();
    }
}
