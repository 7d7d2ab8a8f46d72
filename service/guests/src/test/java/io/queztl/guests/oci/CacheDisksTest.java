package io.queztl.guests.oci;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.CacheFolder;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CacheDisksTest {
    private StepStore store;
    private BuildDisks build;

    @BeforeEach
    void storeOneCache(@TempDir Path folder) throws Exception {
        store = new StepStore(new CacheFolder(folder));
        build = BuildDisks.in(store);
        try (CacheDisks.Lease lease = lease()) {
            assertThat(lease.take("a")).isNull();
            lease.add("a", build.newDisk(Files.write(build.newFile(), FakeImages.tar("file", ""))));
        }
    }

    @AfterEach
    void close() {
        build.close();
    }

    private CacheDisks.Lease lease() throws InterruptedException {
        return store.mounts().lease(Set.of("a"), build);
    }

    @Test
    void leasedDisk_isBusy_andSurvivesAPrune() throws Exception {
        try (CacheDisks.Lease lease = lease()) {
            assertThat(lease.take("a")).isRegularFile();
            assertThat(store.mounts().isBusy(Set.of("a", "b"))).isTrue();
            assertThat(store.mounts().isBusy(Set.of("b"))).isFalse();
            store.clear();
        }
        assertThat(store.mounts().isBusy(Set.of("a"))).isFalse();
        assertThat(store.mounts().list()).extracting(CacheDisks.Entry::key).containsExactly("a");
        store.clear();
        assertThat(store.mounts().list()).isEmpty();
    }

    @Test
    void diskOfAKilledGuest_isDropped() throws Exception {
        try (CacheDisks.Lease lease = lease();
                RandomAccessFile disk =
                        new RandomAccessFile(
                                Objects.requireNonNull(lease.take("a")).toFile(), "rw")) {
            // Linux sets this flag of the superblock while the disk is mounted.
            disk.seek(1024 + 0x60);
            disk.write(4);
        }
        assertThat(store.mounts().list()).isEmpty();
    }

    @Test
    void damagedDisk_isNotUsed() throws Exception {
        Files.writeString(store.folder().resolveSibling("mounts/a.v1.raw"), "x".repeat(2000));
        try (CacheDisks.Lease lease = lease()) {
            assertThat(lease.take("a")).isNull();
        }
    }
}
