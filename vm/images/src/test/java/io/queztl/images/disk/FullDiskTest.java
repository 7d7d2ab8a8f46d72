package io.queztl.images.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * An image on a file system that gets full, which is a small tmpfs: requests fail, nothing that was
 * written before is damaged, and with room again everything goes on.
 */
@Timeout(120)
class FullDiskTest {
    private static final int SIZE = 8 << 20;
    private static final int BLOCK = 4096;

    @TempDir private Path folder = Path.of("");
    private boolean mounted;

    private static int run(String... command) throws Exception {
        return new ProcessBuilder(command).redirectErrorStream(true).start().waitFor();
    }

    @BeforeEach
    void mount() throws Exception {
        mounted = run("mount", "-t", "tmpfs", "-o", "size=3M", "tmpfs", folder.toString()) == 0;
        if (!mounted) {
            System.out.println("skipped: a tmpfs can be mounted by root only");
        }
        assumeTrue(mounted, "a tmpfs can be mounted by root only");
    }

    @AfterEach
    void unmount() throws Exception {
        if (mounted) {
            assertThat(run("umount", folder.toString())).isZero();
        }
    }

    @ParameterizedTest
    @CsvSource({"RAW,0", "QCOW2,4096", "QCOW2,65536"})
    void fullFileSystem_failsWritesAndDamagesNothing(ImageFormat format, int cluster)
            throws Exception {
        Path filler = Files.write(folder.resolve("filler"), new byte[1 << 20]);
        Path path = folder.resolve("disk");
        Images.create(path, format, SIZE, cluster, 3);
        byte[] model = new byte[SIZE];
        try (DiskImage image = Images.open(path, format, ImageOptions.WRITABLE)) {
            int failed = work(image, model, new Random(1), 600);
            assertThat(failed).isGreaterThan(10);
            compare(image, model);
            Files.delete(filler);
            assertThat(work(image, model, new Random(2), 100)).isZero();
            compare(image, model);
            image.flush();
        }
        try (DiskImage image = Images.open(path, format, ImageOptions.WRITABLE)) {
            compare(image, model);
            assertThat(Images.check(image)[0]).isZero();
        }
    }

    /** Makes room when a write asks for it the second time. */
    private static final class Cleaner implements ImageWatcher {
        private final Path filler;
        private int asked;
        private int awaited;
        private int failed;

        Cleaner(Path filler) {
            this.filler = filler;
        }

        @Override
        public boolean awaitRoom(NoRoomException e) {
            assertThat(e).hasMessageContaining("no space").hasMessageContaining("disk");
            if (++asked == 2) {
                try {
                    Files.delete(filler);
                } catch (IOException failure) {
                    throw new IllegalStateException(failure);
                }
            }
            return true;
        }

        @Override
        public void lost(String message) {
            throw new AssertionError(message);
        }

        @Override
        public void roomAwaited() {
            awaited++;
        }

        @Override
        public void failed(IOException e) {
            failed++;
        }

        @Override
        public void deleted(String message) {}
    }

    @ParameterizedTest
    @CsvSource({"RAW,0", "QCOW2,4096", "QCOW2,65536"})
    void writesThatWait_areAllThere(ImageFormat format, int cluster) throws Exception {
        Path filler = Files.write(folder.resolve("filler"), new byte[3 << 19]);
        Path path = folder.resolve("disk");
        Images.create(path, format, SIZE, cluster, 3);
        Cleaner cleaner = new Cleaner(filler);
        byte[] model = new byte[SIZE];
        try (DiskImage image =
                new WatchedImage(
                        Images.open(path, format, ImageOptions.WRITABLE), cleaner, false)) {
            byte[] data = new byte[BLOCK];
            Random random = new Random(3);
            // 2 MiB in a row: more than there is room for at first, less than in the end.
            for (int at = 0; at < 2 << 20; at += BLOCK) {
                random.nextBytes(data);
                image.write(at, MemorySegment.ofArray(data));
                System.arraycopy(data, 0, model, at, BLOCK);
            }
            image.flush();
        }
        assertThat(cleaner.asked).isGreaterThanOrEqualTo(2);
        assertThat(cleaner.awaited).isEqualTo(1);
        assertThat(cleaner.failed).isZero();
        try (DiskImage image = Images.open(path, format, ImageOptions.WRITABLE)) {
            compare(image, model);
            assertThat(Images.check(image)).containsOnly(0);
        }
    }

    @Test
    void copyWithoutRoom_failsAloneAndLeavesNothing() throws Exception {
        Path elsewhere = Files.createTempFile("disk", ".raw");
        Files.delete(elsewhere);
        Images.createRaw(elsewhere, SIZE);
        byte[] model = new byte[SIZE];
        try (CopyBeforeWrite image =
                new CopyBeforeWrite(
                        Images.open(elsewhere, ImageFormat.RAW, ImageOptions.WRITABLE))) {
            new Random(4).nextBytes(model);
            image.write(0, MemorySegment.ofArray(model));
            try (MomentCopy copy = image.copyTo(folder.resolve("disk0.qcow2"))) {
                copy.begin();
                assertThat(work(image, model, new Random(5), 2000)).isZero();
                assertThatThrownBy(copy::await)
                        .hasMessageContaining("no space")
                        .hasMessageContaining("free some space in " + folder);
            }
            assertThat(folder).isEmptyDirectory();
            compare(image, model);
        } finally {
            Files.delete(elsewhere);
        }
    }

    /** Writes blocks and flushes; how many writes failed, whose blocks may have either content. */
    private static int work(DiskImage image, byte[] model, Random random, int blocks)
            throws IOException {
        int failed = 0;
        byte[] data = new byte[BLOCK];
        for (int i = 0; i < blocks; i++) {
            int at = random.nextInt(SIZE / BLOCK) * BLOCK;
            random.nextBytes(data);
            try {
                image.write(at, MemorySegment.ofArray(data));
                System.arraycopy(data, 0, model, at, BLOCK);
            } catch (IOException e) {
                failed++;
                image.read(at, MemorySegment.ofArray(model).asSlice(at, BLOCK));
            }
            if (i % 16 == 0) {
                image.flush();
            }
        }
        return failed;
    }

    private static void compare(DiskImage image, byte[] model) throws IOException {
        byte[] found = new byte[SIZE];
        image.read(0, MemorySegment.ofArray(found));
        assertThat(Arrays.mismatch(found, model)).isEqualTo(-1);
    }
}
