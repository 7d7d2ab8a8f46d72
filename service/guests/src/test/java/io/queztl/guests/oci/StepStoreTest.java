package io.queztl.guests.oci;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.CacheFolder;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class StepStoreTest {
    /** Behind all that the file system has. */
    private static final long FREE = 4L << 30;

    private static final int PIECE = 1 << 16;

    @TempDir Path folder = Path.of("");
    private StepStore store = new StepStore(new CacheFolder(folder));

    @BeforeEach
    void open() {
        store = new StepStore(new CacheFolder(folder.resolve("cache")));
    }

    private BuildDisks.Disk first(BuildDisks disks) throws IOException {
        Path archive = folder.resolve("first.tar");
        Files.write(archive, FakeImages.tar("etc/first", "one"));
        return disks.of(List.of(archive));
    }

    /** What a VM does that writes a number there. */
    private BuildDisks.Disk step(BuildDisks disks, BuildDisks.Disk below, int number)
            throws IOException {
        Path vm = Files.createTempDirectory(folder, "vm");
        disks.lend(below, vm);
        try (DiskImage disk =
                Images.open(
                        vm.resolve("root.qcow2"),
                        ImageFormat.QCOW2,
                        new ImageOptions(false, true))) {
            byte[] piece = new byte[PIECE];
            piece[0] = (byte) number;
            disk.write(FREE + (long) number * PIECE, MemorySegment.ofArray(piece));
            disk.flush();
        }
        return disks.take(vm, below);
    }

    private static void assertHas(BuildDisks disks, BuildDisks.Disk disk, int numbers)
            throws IOException {
        try (DiskImage image =
                        Images.open(
                                disks.config(disk).location(),
                                disks.config(disk).format(),
                                new ImageOptions(true, true));
                DiskFolder files = DiskFolder.open(disks.config(disk))) {
            assertThat(files.find("/etc/first")).isNotNull();
            byte[] byTheGuest = new byte[1];
            for (int i = 1; i <= numbers; i++) {
                image.read(FREE + (long) i * PIECE, MemorySegment.ofArray(byTheGuest));
                assertThat(byTheGuest[0]).isEqualTo((byte) i);
            }
        }
    }

    private static void keep(
            StepStore store, BuildDisks disks, BuildDisks.Disk disk, int first, String... keys)
            throws IOException {
        List<Instant> times = Collections.nCopies(keys.length, Instant.EPOCH);
        store.keep(disks, new StepStore.Result(List.of(keys), times, first, disk.files()));
    }

    private List<String> names() throws IOException {
        try (var files = Files.list(store.folder())) {
            return files.map(file -> file.getFileName().toString())
                    .filter(name -> !name.startsWith("."))
                    .toList();
        }
    }

    @Test
    void steps_lieOverEachOther_andOutliveTheirDeletion() throws Exception {
        try (BuildDisks disks = BuildDisks.in(store)) {
            BuildDisks.Disk disk = first(disks);
            keep(store, disks, disk, 1, "from", "copy", "env");
            // More than may lie over each other.
            for (int i = 1; i <= 12; i++) {
                disk = step(disks, disks.shortened(disk), i);
                keep(store, disks, disk, 0, "run" + i);
                assertThat(disk.files()).hasSizeLessThan(9);
            }
            assertHas(disks, disk, 12);
        }
        assertThat(store.list()).hasSize(13).extracting(StepStore.Step::key).contains("env");
        StepStore.Step copied = store.list().getLast();
        assertThat(copied.hasDiskOf("from")).isFalse();
        assertThat(copied.hasDiskOf("copy")).isTrue();
        assertThat(copied.hasDiskOf("other")).isFalse();
        StepStore.Step last = store.list().getFirst();
        assertThat(last.key()).isEqualTo("run12");
        try (BuildDisks disks = BuildDisks.in(store)) {
            BuildDisks.Disk disk = Objects.requireNonNull(disks.of(store, last));
            assertThat(store.clear()).isGreaterThan(12 * PIECE);
            assertThat(names()).isEmpty();
            assertThat(disks.of(store, last)).as("links are there").isNotNull();
            BuildDisks.Disk more = disks.shortened(step(disks, disk, 13));
            keep(store, disks, more, 0, "run13");
            assertHas(disks, more, 13);
        }
        try (BuildDisks disks = BuildDisks.in(store)) {
            assertThat(disks.of(store, last)).isNull();
            assertHas(disks, Objects.requireNonNull(disks.of(store, store.list().getFirst())), 13);
        }
    }

    @Test
    void littleRoom_keepsWhatWasUsedLast() throws Exception {
        StepStore small = new StepStore(new CacheFolder(folder.resolve("cache")), 3 << 20);
        List<String> keys = new ArrayList<>();
        try (BuildDisks disks = BuildDisks.in(small)) {
            BuildDisks.Disk base = first(disks);
            for (int i = 1; i <= 20; i++) {
                keep(small, disks, step(disks, base, i), 0, "step" + i);
            }
            small.list().forEach(step -> keys.add(step.key()));
            assertThat(small.bytes()).isLessThanOrEqualTo(3 << 20);
        }
        assertThat(keys).hasSizeBetween(2, 19).startsWith("step20", "step19");
    }

    @Test
    void damagedRecord_isNoStep() throws Exception {
        try (BuildDisks disks = BuildDisks.in(store)) {
            keep(store, disks, first(disks), 0, "a");
            Files.writeString(store.folder().resolve("half.json"), "{\"version\":1,\"ke");
            Files.writeString(
                    store.folder().resolve("out.json"),
                    "{\"version\":1,\"keys\":[\"b\"],\"first\":0,\"files\":[\"../../x.raw\"],\"times\":[\"2026-01-01T00:00:00Z\"]}");
            assertThat(store.list()).extracting(StepStore.Step::key).containsExactly("a");
            keep(store, disks, first(disks), 0, "c");
            assertThat(names()).hasSize(4).doesNotContain("half.json", "out.json");
        }
    }
}
