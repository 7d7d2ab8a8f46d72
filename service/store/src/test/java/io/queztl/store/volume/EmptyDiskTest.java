package io.queztl.store.volume;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class EmptyDiskTest {
    @TempDir Path folder;

    /** The offsets are a partition table's signature, and both bytes of the mount count. */
    @ParameterizedTest
    @ValueSource(ints = {510, 1076, 1077})
    void partitionedOrMounted_isNoLongerUnused(int offset) throws IOException {
        Path disk = folder.resolve("disk");
        EmptyDisk.write(disk, 64 << 20);
        assertThat(EmptyDisk.isUnused(disk)).isTrue();

        try (RandomAccessFile file = new RandomAccessFile(disk.toFile(), "rw")) {
            file.seek(offset);
            file.write(1);
        }
        assertThat(EmptyDisk.isUnused(disk)).isFalse();
    }

    @Test
    void missingFile_isNotUnused() {
        assertThat(EmptyDisk.isUnused(folder.resolve("none"))).isFalse();
    }
}
