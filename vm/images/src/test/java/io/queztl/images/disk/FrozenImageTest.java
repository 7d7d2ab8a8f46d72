package io.queztl.images.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.images.disk.MigratableImage.Baseline;
import io.queztl.testkit.random.Seeds;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Views of disks that are written meanwhile. */
@Timeout(300)
class FrozenImageTest {
    private static final int UNIT = DiskUnits.UNIT;

    /** Not of whole units. */
    private static final int SIZE = 24 * UNIT + 512;

    @TempDir Path folder = Path.of("");

    private CopyBeforeWrite open(String name, ImageFormat format) throws IOException {
        ImageOptions options = new ImageOptions(false, true);
        return new CopyBeforeWrite(
                MigratableImage.open(() -> Images.open(folder.resolve(name), format, options)));
    }

    private CopyBeforeWrite raw(String name) throws IOException {
        Images.createRaw(folder.resolve(name), SIZE);
        return open(name, ImageFormat.RAW);
    }

    private FrozenImage freeze(CopyBeforeWrite disk, @Nullable String since, Path spill)
            throws Exception {
        return FrozenImage.freeze(
                        List.of(new FrozenImage.Request(disk, since, Baseline.BACKING)),
                        spill,
                        () -> {})
                .getFirst();
    }

    /** Returns a mirror with the view's units in it. */
    private static byte[] apply(DiskUnits view, byte[] mirror, Runnable between)
            throws IOException {
        byte[] next = Arrays.copyOf(mirror, (int) view.size());
        byte[] unit = new byte[UNIT];
        for (int each : view.units().stream().toArray()) {
            between.run();
            if (!view.read(each, unit)) {
                Arrays.fill(unit, (byte) 0);
            }
            System.arraycopy(unit, 0, next, each * UNIT, Math.min(UNIT, next.length - each * UNIT));
        }
        return next;
    }

    private static byte[] content(DiskImage disk) throws IOException {
        byte[] all = new byte[(int) disk.size()];
        disk.read(0, MemorySegment.ofArray(all));
        return all;
    }

    private static void change(DiskImage disk, Random random) {
        try {
            int offset = random.nextInt((int) disk.size());
            byte[] data =
                    new byte[Math.min(1 + random.nextInt(2 * UNIT), (int) disk.size() - offset)];
            random.nextBytes(data);
            switch (random.nextInt(12)) {
                case 0 -> disk.resize(disk.size() + 512L * random.nextInt(100));
                case 1, 2 -> disk.writeZeroes(offset, data.length, true);
                case 3 -> disk.discard(offset, data.length);
                default -> disk.write(offset, MemorySegment.ofArray(data));
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Test
    void readersAtTheirOwnPace_eachGetTheirInstant() throws Exception {
        Random random = new Random(Seeds.seed("FrozenImageTest"));
        byte[] base = new byte[SIZE];
        random.nextBytes(base);
        Files.write(folder.resolve("base"), base);
        Images.createOverlay(folder.resolve("disk"), folder.resolve("base"), ImageFormat.RAW);
        try (CopyBeforeWrite disk = open("disk", ImageFormat.QCOW2)) {
            change(disk, random);
            byte[][] mirrors = {base, base};
            @Nullable String[] stamps = new String[2];
            for (int round = 0; round < (Seeds.all() ? 300 : 20); round++) {
                int reader = random.nextInt(2);
                byte[] expected = content(disk);
                try (FrozenImage view = freeze(disk, stamps[reader], folder);
                        FrozenImage _ = freeze(disk, null, folder)) {
                    assertThat(view.incremental()).isEqualTo(stamps[reader] != null);
                    change(disk, random);
                    byte[] mirror =
                            apply(
                                    view,
                                    mirrors[reader],
                                    () -> {
                                        if (random.nextInt(4) == 0) {
                                            change(disk, random);
                                        }
                                    });
                    assertThat(Arrays.mismatch(mirror, expected))
                            .as("round " + round)
                            .isEqualTo(-1);
                    // A transfer may fail, and the next one then starts from the same stamp.
                    if (random.nextInt(4) > 0) {
                        mirrors[reader] = mirror;
                        stamps[reader] = view.stamp();
                    }
                }
            }
        }
        assertThat(folder.toFile().list()).containsExactlyInAnyOrder("base", "disk");
    }

    @Test
    void stamp_staysWhileIdle_andMeansNothingToAnotherDisk() throws Exception {
        try (CopyBeforeWrite disk = raw("a");
                CopyBeforeWrite other = raw("b");
                FrozenImage first = freeze(disk, null, folder);
                FrozenImage idle = freeze(disk, first.stamp(), folder)) {
            assertThat(idle.stamp()).isEqualTo(first.stamp());
            assertThat(idle.units().isEmpty()).isTrue();
            disk.write(3L * UNIT + 5, MemorySegment.ofArray(new byte[] {1}));
            try (FrozenImage later = freeze(disk, first.stamp(), folder);
                    FrozenImage foreign = freeze(other, first.stamp(), folder)) {
                assertThat(later.stamp()).isNotEqualTo(first.stamp());
                assertThat(later.units().stream()).containsExactly(3);
                assertThat(foreign.incremental()).isFalse();
            }
        }
    }

    @Test
    void twoDisksWrittenInTurn_areFrozenAtOneInstant() throws Exception {
        try (CopyBeforeWrite journal = raw("a");
                CopyBeforeWrite table = raw("b");
                ExecutorService threads = Executors.newSingleThreadExecutor()) {
            AtomicBoolean done = new AtomicBoolean();
            AtomicLong written = new AtomicLong();
            Future<?> guest =
                    threads.submit(() -> {
                        long[] record = new long[UNIT / Long.BYTES];
                        while (!done.get()) {
                            Arrays.fill(record, written.get() + 1);
                            journal.write(0, MemorySegment.ofArray(record));
                            table.write(0, MemorySegment.ofArray(record));
                            written.incrementAndGet();
                        }
                        return null;
                    });
            try {
                List<FrozenImage.Request> both =
                        Stream.of(journal, table)
                                .map(disk -> new FrozenImage.Request(disk, null, Baseline.ZEROES))
                                .toList();
                for (int round = 0; round < 50 || written.get() < 50 && !guest.isDone(); round++) {
                    long before = written.get();
                    List<FrozenImage> views = FrozenImage.freeze(both, folder, () -> {});
                    long second = counter(views.get(1));
                    assertThat(second).isGreaterThanOrEqualTo(before);
                    assertThat(counter(views.get(0))).isBetween(second, second + 1);
                }
            } finally {
                done.set(true);
            }
            guest.get();
        }
    }

    /** Returns the number that fills the first unit, which must not be torn. */
    private static long counter(FrozenImage view) throws IOException {
        try (view) {
            byte[] unit = new byte[UNIT];
            long[] record = new long[UNIT / Long.BYTES];
            if (view.units().get(0) && view.read(0, unit)) {
                MemorySegment.ofArray(record).copyFrom(MemorySegment.ofArray(unit));
            }
            assertThat(record[record.length - 1]).isEqualTo(record[0]);
            return record[0];
        }
    }

    @Test
    void noRoomForOldContent_failsTheViewAndNotTheWrite() throws Exception {
        try (CopyBeforeWrite disk = raw("a")) {
            disk.write(0, MemorySegment.ofArray(new byte[] {1}));
            try (FrozenImage view = freeze(disk, null, folder.resolve("missing"))) {
                disk.write(0, MemorySegment.ofArray(new byte[] {2}));
                assertThat(content(disk)[0]).isEqualTo((byte) 2);
                assertThatThrownBy(() -> view.read(0, new byte[UNIT]))
                        .hasMessageContaining("too little disk space");
            }
        }
    }
}
