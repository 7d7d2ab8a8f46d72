package io.queztl.images.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.queztl.limits.SecondCase;
import io.queztl.testkit.random.Seeds;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Copies of images that are written on meanwhile, by several threads. */
@Timeout(300)
class MomentCopyTest {
    private static final int THREADS = 4;
    private static final int SECTOR = 512;

    /** Not of whole clusters. */
    private static final int SIZE = (6 << 20) + 7 * SECTOR;

    private static final int COPIES = Seeds.all() ? 200 : 12;

    @TempDir Path folder = Path.of("");

    /** How the image is kept that is copied. */
    private enum Kept {
        RAW,
        QCOW2,
        OVERLAY_OF_RAW,
        OVERLAY_OF_QCOW2,
        /** The one in the middle is smaller than the others. */
        OVERLAY_OF_OVERLAY
    }

    private Path make(Kept kept, Random random) throws IOException {
        Path base = folder.resolve("base");
        Path disk = folder.resolve("disk");
        switch (kept) {
            case RAW -> Images.createRaw(disk, SIZE);
            case QCOW2 -> Images.createQcow2(disk, SIZE, 4096, 3);
            case OVERLAY_OF_RAW, OVERLAY_OF_OVERLAY -> Images.createRaw(base, SIZE);
            case OVERLAY_OF_QCOW2 -> Images.createQcow2(base, SIZE, 4096, 3);
        }
        if (kept == Kept.RAW || kept == Kept.QCOW2) {
            return disk;
        }
        ImageFormat format = kept == Kept.OVERLAY_OF_QCOW2 ? ImageFormat.QCOW2 : ImageFormat.RAW;
        try (DiskImage image = Images.open(base, format, ImageOptions.WRITABLE)) {
            fill(image, random);
        }
        if (kept == Kept.OVERLAY_OF_OVERLAY) {
            Path middle = folder.resolve("middle");
            Images.createOverlay(middle, base, format);
            try (DiskImage image = open(middle, kept)) {
                fill(image, random);
                image.resize(SIZE / 2);
            }
            Images.createOverlay(disk, middle, ImageFormat.QCOW2);
            try (DiskImage image = open(disk, kept)) {
                image.resize(SIZE);
            }
        } else {
            Images.createOverlay(disk, base, format);
        }
        return disk;
    }

    /** Every other stretch has something in it. */
    private static void fill(DiskImage image, Random random) throws IOException {
        byte[] data = new byte[100_000];
        for (int at = 0; at + data.length <= SIZE; at += data.length) {
            if (random.nextBoolean()) {
                random.nextBytes(data);
                image.write(at, MemorySegment.ofArray(data));
            }
        }
    }

    private static DiskImage open(Path disk, Kept kept) throws IOException {
        return Images.open(
                disk,
                kept == Kept.RAW ? ImageFormat.RAW : ImageFormat.QCOW2,
                new ImageOptions(false, kept.ordinal() >= Kept.OVERLAY_OF_RAW.ordinal()));
    }

    private static byte[] content(DiskImage image) throws IOException {
        byte[] all = new byte[(int) image.size()];
        image.read(0, MemorySegment.ofArray(all));
        return all;
    }

    @ParameterizedTest
    @EnumSource(Kept.class)
    @SecondCase
    void copy_hasWhatTheImageHeldAtThatMoment(Kept kept) throws Exception {
        long seed = Seeds.seed("MomentCopyTest");
        Random random = new Random(seed);
        Path disk = make(kept, random);
        // A request holds it for reading, the moment for writing.
        ReentrantReadWriteLock standing = new ReentrantReadWriteLock();
        try (CopyBeforeWrite image = new CopyBeforeWrite(open(disk, kept));
                ExecutorService threads = Executors.newFixedThreadPool(THREADS)) {
            fill(image, random);
            boolean[] over = new boolean[1];
            List<Future<?>> writers = new ArrayList<>();
            for (int t = 0; t < THREADS; t++) {
                Random own = new Random(random.nextLong());
                writers.add(
                        threads.submit(() -> {
                            while (!writeOnce(image, own, standing, over)) {}
                            return null;
                        }));
            }
            try {
                for (int i = 0; i < COPIES; i++) {
                    copyOnce(image, folder.resolve("copy" + i), standing);
                    Thread.sleep(random.nextInt(10));
                }
            } finally {
                standing.writeLock().lock();
                over[0] = true;
                standing.writeLock().unlock();
            }
            for (Future<?> writer : writers) {
                writer.get();
            }
        }
    }

    private static void copyOnce(
            CopyBeforeWrite image, Path folder, ReentrantReadWriteLock standing) throws Exception {
        Files.createDirectory(folder);
        byte[] then;
        try (MomentCopy copy = image.copyTo(folder.resolve("disk0.qcow2"))) {
            standing.writeLock().lock();
            try {
                then = content(image);
                copy.begin();
            } finally {
                standing.writeLock().unlock();
            }
            copy.await();
        }
        Path moved = Files.move(folder, folder.resolveSibling("moved" + folder.getFileName()));
        Path file = moved.resolve("disk0.qcow2");
        Path overlay = moved.resolve("overlay");
        Images.createOverlay(overlay, file);
        for (Path each : List.of(file, overlay)) {
            try (DiskImage copied =
                    Images.open(each, ImageFormat.QCOW2, new ImageOptions(false, true))) {
                assertThat(Arrays.mismatch(content(copied), then)).as("%s", each).isEqualTo(-1);
                assertThat(Images.check(copied)).containsExactly(0, 0);
            }
        }
        try (Stream<Path> all = Files.list(moved)) {
            for (Path each : all.toList()) {
                Files.delete(each);
            }
        }
    }

    /** Each copy is an overlay of the one before; some are not kept, and count for nothing. */
    @ParameterizedTest
    @EnumSource(Kept.class)
    void copiesOfWhatHasChanged_haveWhatTheImageHeld(Kept kept) throws Exception {
        Random random = new Random(Seeds.seed("MomentCopyTest"));
        ReentrantReadWriteLock standing = new ReentrantReadWriteLock();
        List<byte[]> then = new ArrayList<>();
        Path saved = Files.createDirectory(folder.resolve("saved"));
        boolean[] over = new boolean[1];
        try (CopyBeforeWrite image = new CopyBeforeWrite(open(make(kept, random), kept));
                ExecutorService threads = Executors.newFixedThreadPool(THREADS)) {
            fill(image, random);
            List<Future<?>> writers = new ArrayList<>();
            for (int t = 0; t < THREADS; t++) {
                Random own = new Random(random.nextLong());
                writers.add(
                        threads.submit(() -> {
                            while (!writeOnce(image, own, standing, over)) {
                                Thread.sleep(own.nextInt(3));
                            }
                            return null;
                        }));
            }
            try {
                while (then.size() < 6) {
                    boolean keep = random.nextInt(3) > 0;
                    Path file = saved.resolve(keep ? name(then.size()) : "other.qcow2");
                    try (MomentCopy copy =
                            then.isEmpty()
                                    ? image.copyTo(file)
                                    : image.copyTo(file, saved.resolve(name(then.size() - 1)))) {
                        byte[] now;
                        standing.writeLock().lock();
                        try {
                            now = content(image);
                            copy.begin();
                        } finally {
                            standing.writeLock().unlock();
                        }
                        copy.await();
                        assertSame(file, now);
                        if (keep) {
                            copy.keep();
                            then.add(now);
                        } else {
                            Files.delete(file);
                            Files.deleteIfExists(saved.resolve("other.base.raw"));
                            Files.deleteIfExists(saved.resolve("other.base.qcow2"));
                        }
                    }
                }
            } finally {
                standing.writeLock().lock();
                over[0] = true;
                standing.writeLock().unlock();
            }
            for (Future<?> writer : writers) {
                writer.get();
            }
        }
        for (int i = 0; i < then.size(); i++) {
            Images.checkCopy(saved.resolve(name(i)));
            assertSame(saved.resolve(name(i)), then.get(i));
        }
    }

    private static String name(int copy) {
        return copy == 0 ? "disk0.qcow2" : "disk0.%d.qcow2".formatted(copy);
    }

    private static void assertSame(Path copy, byte[] expected) throws IOException {
        try (DiskImage copied =
                Images.open(copy, ImageFormat.QCOW2, new ImageOptions(true, true))) {
            assertThat(Arrays.mismatch(content(copied), expected)).as("%s", copy).isEqualTo(-1);
        }
    }

    /** What was not has been modified an earlier copy takes nothing in the next. */
    @Test
    void copyOfLittleThatHasChanged_isSmall() throws Exception {
        Path first = folder.resolve("disk0.qcow2");
        Path second = folder.resolve("disk0.1.qcow2");
        try (CopyBeforeWrite image =
                new CopyBeforeWrite(open(make(Kept.RAW, new Random(1)), Kept.RAW))) {
            image.write(0, MemorySegment.ofArray(new byte[SIZE]));
            fill(image, new Random(1));
            try (MomentCopy copy = image.copyTo(first)) {
                copy.begin();
                copy.await();
                copy.keep();
            }
            image.write(100_000, MemorySegment.ofArray(new byte[] {1, 2, 3}));
            try (MomentCopy copy = image.copyTo(second, first)) {
                copy.begin();
                copy.await();
            }
            assertSame(second, content(image));
        }
        // Header, two tables of refcounts, two of places, one cluster.
        assertThat(Files.size(second)).isLessThanOrEqualTo(6 << 16);
    }

    private static boolean writeOnce(
            DiskImage image, Random random, ReentrantReadWriteLock standing, boolean[] over)
            throws IOException {
        if (random.nextInt(40) == 0) {
            standing.writeLock().lock();
            try {
                // No other request has an end that is no longer there.
                image.resize(SIZE - SECTOR * (long) random.nextInt(3000));
                return over[0];
            } finally {
                standing.writeLock().unlock();
            }
        }
        standing.readLock().lock();
        try {
            int sectors = (int) (image.size() / SECTOR);
            int at = random.nextInt(sectors) * SECTOR;
            int most = random.nextInt(16) == 0 ? 4000 : 32;
            int length = Math.min(1 + random.nextInt(most), sectors - at / SECTOR) * SECTOR;
            switch (random.nextInt(40)) {
                case 0 -> image.flush();
                case 1 -> image.writeZeroes(at, length, random.nextBoolean());
                case 2 -> image.discard(at, length);
                default -> {
                    byte[] data = new byte[length];
                    random.nextBytes(data);
                    image.write(at, MemorySegment.ofArray(data));
                }
            }
            return over[0];
        } finally {
            standing.readLock().unlock();
        }
    }

    @Test
    void copyOfAnOverlay_hasWhatTheOverlayHas_andOutlivesTheBase() throws Exception {
        Path disk = make(Kept.OVERLAY_OF_RAW, new Random(1));
        Path copied = folder.resolve("disk0.qcow2");
        byte[] then;
        try (CopyBeforeWrite image = new CopyBeforeWrite(open(disk, Kept.OVERLAY_OF_RAW))) {
            Files.delete(disk);
            image.write(100_000, MemorySegment.ofArray(new byte[] {1, 2, 3}));
            image.discard(1 << 20, 1 << 20);
            then = content(image);
            try (MomentCopy copy = image.copyTo(copied)) {
                copy.begin();
                copy.await();
            }
        }
        Files.delete(folder.resolve("base"));
        assertThat(Files.size(copied)).isLessThan(8 << 16);
        try (DiskImage copy =
                Images.open(copied, ImageFormat.QCOW2, new ImageOptions(true, true))) {
            assertThat(Arrays.mismatch(content(copy), then)).isEqualTo(-1);
        }
    }

    @Test
    void readOnlyImage_isLinked() throws Exception {
        Path disk = make(Kept.QCOW2, new Random(1));
        Path copied = folder.resolve("disk0.qcow2");
        try (CopyBeforeWrite image =
                        new CopyBeforeWrite(
                                Images.open(disk, ImageFormat.QCOW2, ImageOptions.READ_ONLY));
                MomentCopy copy = image.copyTo(copied)) {
            copy.begin();
            copy.await();
        }
        assertThat(Files.isSameFile(disk, folder.resolve("disk0.base.qcow2"))).isTrue();
    }

    @ParameterizedTest
    @EnumSource(names = {"RAW", "QCOW2"})
    void wholeImage_isSharedWhereTheHostCan(Kept kept) throws Exception {
        Path copied = folder.resolve("disk0.qcow2");
        try (CopyBeforeWrite image = new CopyBeforeWrite(open(make(kept, new Random(1)), kept))) {
            fill(image, new Random(1));
            byte[] then = content(image);
            try (MomentCopy copy = image.copyTo(copied)) {
                copy.begin();
                image.write(0, MemorySegment.ofArray(new byte[SIZE / 2]));
                copy.await();
            }
            assertSame(copied, then);
        }
        assumeTrue(
                Files.exists(folder.resolve("disk0.base." + (kept == Kept.RAW ? "raw" : "qcow2"))),
                "files cannot share their space in " + folder);
        assertThat(Files.size(copied)).isLessThanOrEqualTo(6 << 16);
    }

    @Test
    @SecondCase
    void copyThatIsGivenUp_leavesNothing() throws Exception {
        Path disk = make(Kept.OVERLAY_OF_RAW, new Random(1));
        Path saved = Files.createDirectory(folder.resolve("saved"));
        CopyBeforeWrite image = new CopyBeforeWrite(open(disk, Kept.OVERLAY_OF_RAW));
        try (image) {
            image.copyTo(saved.resolve("disk0.qcow2")).close();
            assertThat(saved).isEmptyDirectory();
            Path file = Files.createFile(saved.resolve("disk0.qcow2"));
            assertThatThrownBy(() -> image.copyTo(file)).hasMessageContaining("already");
            Files.delete(file);
            try (MomentCopy copy = image.copyTo(file)) {
                Files.createFile(file);
                copy.begin();
                image.write(0, MemorySegment.ofArray(new byte[SIZE]));
                assertThatThrownBy(copy::await).hasMessageContaining("disk0.qcow2");
            }
            assertThat(saved).isEmptyDirectory();
            assertThat(content(image)).containsOnly(0);
        }
    }

    @Test
    void imageThatIsClosed_failsItsCopy() throws Exception {
        Path disk = make(Kept.RAW, new Random(1));
        DiskImage kept = open(disk, Kept.RAW);
        OldContent old = new OldContent(kept, OldContent.Below.NOTHING);
        CopyBeforeWrite image = new CopyBeforeWrite(kept);
        image.begin(old);
        image.write(0, MemorySegment.ofArray(new byte[SECTOR]));
        image.close();
        assertThatThrownBy(old::next).hasMessageContaining("closed");
    }

    /** What comes from strangers names files of the host. */
    @Test
    void copyThatLeadsElsewhere_isRefused() throws Exception {
        Path secret = Files.write(folder.resolve("secret"), new byte[4096]);
        Path saved = Files.createDirectory(folder.resolve("saved"));
        Path over = folder.resolve("over");
        Path copy = saved.resolve("disk0.qcow2");
        Images.createOverlay(copy, secret, ImageFormat.RAW);
        assertThatThrownBy(() -> Images.createOverlay(over, copy)).hasMessageContaining("secret");
        Files.write(copy, Qcow2Header.overlay(4096, 16, "../secret", ImageFormat.RAW));
        assertThatThrownBy(() -> Images.createOverlay(over, copy)).hasMessageContaining("secret");
        Files.write(copy, Qcow2Header.overlay(4096, 16, "base", ImageFormat.RAW));
        Files.createSymbolicLink(saved.resolve("base"), secret);
        assertThatThrownBy(() -> Images.createOverlay(over, copy)).hasMessageContaining("base");
        Files.delete(saved.resolve("base"));
        Files.write(copy, Qcow2Header.overlay(4096, 16, "base", ImageFormat.QCOW2));
        Images.createOverlay(saved.resolve("base"), secret, ImageFormat.RAW);
        assertThatThrownBy(() -> Images.createOverlay(over, copy)).hasMessageContaining("base");
        Files.delete(copy);
        Files.write(copy, Qcow2Header.overlay(4096, 16, "disk0.qcow2", ImageFormat.QCOW2));
        assertThatThrownBy(() -> Images.createOverlay(over, copy)).hasMessageContaining("chain");
        assertThat(over).doesNotExist();
    }

    /** A container's disk is as large as its host's. One step for each cluster would take hours. */
    @Test
    void overlayFarLargerThanItsBase_isSkippedByTables() throws Exception {
        long size = 1L << 50;
        Files.write(folder.resolve("base"), new byte[] {1, 2, 3, 4});
        Path file = folder.resolve("large.qcow2");
        Files.write(file, Qcow2Header.overlay(size, 16, "base", ImageFormat.RAW));
        try (DiskImage image =
                Images.open(file, ImageFormat.QCOW2, new ImageOptions(false, true))) {
            long middle = size / 2;
            image.write(middle, MemorySegment.ofArray(new byte[] {5}));
            assertThat(image.zeroRun(0, size)).isZero();
            assertThat(image.zeroRun(1 << 16, size - (1 << 16))).isEqualTo(middle - (1 << 16));
            image.discard(middle + (1 << 16), middle - (1 << 16));
            assertThat(image.zeroRun(middle, middle)).isZero();
            image.writeZeroes(0, size, true);
            assertThat(image.zeroRun(0, size)).isEqualTo(size);
        }
    }

    /** If each step searched all of the disk's units, this would take an hour. */
    @Test
    void copyOfAnEmptyDiskOf16Terabytes_ends() throws Exception {
        long size = 1L << 44;
        Files.write(folder.resolve("base"), new byte[] {1, 2, 3, 4});
        Path file = folder.resolve("large.qcow2");
        Files.write(file, Qcow2Header.overlay(size, 16, "base", ImageFormat.RAW));
        ImageOptions options = new ImageOptions(false, true);
        Path copied = folder.resolve("disk0.qcow2");
        try (CopyBeforeWrite image =
                        new CopyBeforeWrite(Images.open(file, ImageFormat.QCOW2, options));
                MomentCopy copy = image.copyTo(copied)) {
            copy.begin();
            image.write(size - 1, MemorySegment.ofArray(new byte[] {5}));
            copy.await();
        }
        try (DiskImage copy = Images.open(copied, ImageFormat.QCOW2, options)) {
            assertThat(copy.zeroRun(1 << 16, size - (1 << 16))).isEqualTo(size - (1 << 16));
        }
    }

    @Test
    void copyWhoseBaseWasWritten_isRefused() throws Exception {
        Path disk = make(Kept.OVERLAY_OF_RAW, new Random(1));
        Path copied = folder.resolve("disk0.qcow2");
        try (CopyBeforeWrite image = new CopyBeforeWrite(open(disk, Kept.OVERLAY_OF_RAW));
                MomentCopy copy = image.copyTo(copied)) {
            copy.begin();
            copy.await();
        }
        Images.createOverlay(folder.resolve("first"), copied);
        Thread.sleep(20);
        Files.write(folder.resolve("base"), new byte[SIZE]);
        assertThatThrownBy(() -> Images.createOverlay(folder.resolve("second"), copied))
                .hasMessageContaining("has been modified");
    }

    /** Whoever changes the image waits for the copy as long as that can be at work. */
    @Test
    void contentThatNobodyTakes_isKeptUpToALimit() throws Exception {
        Path disk = make(Kept.RAW, new Random(1));
        DiskImage kept = open(disk, Kept.RAW);
        OldContent old = new OldContent(kept, OldContent.Below.NOTHING);
        try (CopyBeforeWrite image = new CopyBeforeWrite(kept)) {
            image.resize(64 << 20);
            byte[] data = new byte[64 << 20];
            Arrays.fill(data, (byte) 1);
            image.write(0, MemorySegment.ofArray(data));
            image.begin(old);
            Thread writer =
                    Thread.ofPlatform()
                            .start(() -> {
                                try {
                                    image.write(0, MemorySegment.ofArray(new byte[64 << 20]));
                                } catch (IOException e) {
                                    throw new IllegalStateException(e);
                                }
                            });
            while (writer.getState() != Thread.State.TIMED_WAITING) {
                Thread.onSpinWait();
            }
            old.written(Objects.requireNonNull(old.next()));
            old.stop("enough");
            writer.join();
            assertThat(Arrays.mismatch(content(image), new byte[64 << 20])).isEqualTo(-1);
        }
    }
}
