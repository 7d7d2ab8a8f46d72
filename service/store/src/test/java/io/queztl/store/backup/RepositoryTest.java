package io.queztl.store.backup;

import static io.queztl.images.disk.DiskUnits.UNIT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.backup.BackupInfo;
import io.queztl.api.backup.Retention;
import io.queztl.api.spec.Restart;
import io.queztl.base.CommandException;
import io.queztl.images.disk.DiskUnits;
import io.queztl.images.disk.ImageFormat;
import io.queztl.store.checkpoint.Checkpoint;
import io.queztl.store.checkpoint.DeltaSender;
import io.queztl.store.vm.VmMetadata;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Backups of a disk in memory, against a copy of what each should restore. */
class RepositoryTest {
    private static final Checkpoint.Target DISK =
            new Checkpoint.Target(Checkpoint.Kind.DISK, "disk", ImageFormat.RAW, null, Map.of());
    private static final int UNITS = 16;

    /** Spreads the units over several indexes. */
    private static final int STRIDE = 400;

    private static final long SIZE = (long) UNITS * STRIDE * UNIT;

    @TempDir Path place = Path.of("");

    /** Each unit is filled with one byte. */
    private final byte[] disk = new byte[UNITS];

    private final Map<String, byte[]> expected = new TreeMap<>();
    private Instant now = Instant.parse("2026-01-01T00:00:00Z");
    private int reads;

    @BeforeEach
    void fill() {
        Arrays.fill(disk, (byte) 1);
    }

    private Repository open() throws IOException {
        return new Repository(new FolderStorage(place, true), () -> {});
    }

    /** A stamp is the disk's content, so the changes since any backup are known. */
    private Manifest.Vm store(BackupWriter writer) throws IOException {
        boolean incremental = !writer.earlierParts().isEmpty();
        byte[] before =
                incremental
                        ? HexFormat.of().parseHex(writer.earlierParts().getFirst().stamp())
                        : new byte[UNITS];
        DiskUnits units =
                new DiskUnits() {
                    @Override
                    public long size() {
                        return SIZE;
                    }

                    @Override
                    public BitSet units() {
                        BitSet changed = new BitSet();
                        IntStream.range(0, UNITS)
                                .forEach(i -> changed.set(i * STRIDE, disk[i] != before[i]));
                        return changed;
                    }

                    @Override
                    public boolean read(int unit, byte[] target) {
                        reads++;
                        Arrays.fill(target, disk[unit / STRIDE]);
                        return true;
                    }

                    @Override
                    public void close() {}
                };
        Manifest.Part part =
                writer.store(
                        new DeltaSender.Source(
                                new Checkpoint.Part(DISK, SIZE, HexFormat.of().formatHex(disk)),
                                units,
                                incremental));
        return new Manifest.Vm(
                "db",
                VmMetadata.now(Restart.NO),
                "{}",
                List.of(part),
                List.of(),
                Map.of(),
                List.of());
    }

    private BackupInfo commit(BackupWriter writer, Manifest.Vm vm) throws IOException {
        now = now.plusSeconds(3600);
        expected.put(Repository.name("db", now), disk.clone());
        return writer.commit("id", now, "stopped", vm, "{}");
    }

    private BackupInfo backUp(Repository repository) throws IOException {
        try (repository;
                BackupWriter writer = new BackupWriter(repository, "db", false)) {
            return commit(writer, store(writer));
        }
    }

    private static void prune(Repository repository, int keep) throws IOException {
        try (repository) {
            Pruner pruner = new Pruner(repository);
            pruner.delete(pruner.expired(null, new Retention(keep, 0, 0, 0)), _ -> {});
        }
    }

    private void assertRestores(String name) throws IOException {
        try (Repository repository = open()) {
            StreamReader reader =
                    new StreamReader(
                            repository, repository.manifest(name).streams().getFirst(), SIZE);
            byte[] restored = new byte[UNITS];
            byte[] buffer = new byte[UNIT];
            for (int unit : reader.units().stream().toArray()) {
                reader.read(unit, buffer);
                restored[unit / STRIDE] = buffer[UNIT - 1];
            }
            assertThat(restored).as(name).isEqualTo(expected.get(name));
        }
    }

    private void assertAllRestore() throws IOException {
        try (Repository repository = open()) {
            assertThat(repository.names()).isNotEmpty();
            for (String name : repository.names()) {
                assertRestores(name);
            }
        }
    }

    private List<Path> files() throws IOException {
        try (Stream<Path> all = Files.list(place)) {
            return all.filter(file -> file.toString().matches(".*\\.(pack|backup)")).toList();
        }
    }

    private long bytes() throws IOException {
        return files().stream().mapToLong(file -> file.toFile().length()).sum();
    }

    private static void flip(Path file) throws IOException {
        byte[] bytes = Files.readAllBytes(file);
        bytes[bytes.length / 2] ^= 1;
        Files.write(file, bytes);
    }

    @Test
    void laterBackup_readsAndStoresOnlyChanges() throws IOException {
        backUp(open());
        disk[3] = 2;
        disk[12] = 0;
        assertThat(backUp(open()).addedBytes()).isBetween((long) UNIT, UNIT + 4096L);
        assertThat(backUp(open()).addedBytes()).isLessThan(4096);
        assertThat(reads).isEqualTo(UNITS + 2);
        assertAllRestore();
    }

    @Test
    void packsThatAreMostlyObsolete_areFreed() throws IOException {
        for (int round = 0; round < UNITS / 2; round++) {
            // One unit of each round's pack stays in use.
            Arrays.fill(disk, round, UNITS, (byte) (round + 1));
            backUp(open());
            prune(open(), 1);
            assertAllRestore();
            assertThat(bytes()).isLessThan(3L * UNITS * UNIT);
        }
    }

    /** Returns a place whose process dies before its storage's call with this number. */
    private Repository dyingAt(int step) throws IOException {
        Storage real = new FolderStorage(place, false);
        AtomicInteger left = new AtomicInteger(step);
        InvocationHandler handler =
                (_, method, arguments) -> {
                    if (!method.getName().equals("close") && left.getAndDecrement() <= 0) {
                        throw new IOException("killed");
                    }
                    return method.invoke(real, arguments);
                };
        return new Repository(
                (Storage)
                        Proxy.newProxyInstance(
                                getClass().getClassLoader(),
                                new Class<?>[] {Storage.class},
                                handler),
                () -> {});
    }

    @Test
    void killAtAnyStep_leavesEveryListedBackupWhole() throws IOException {
        backUp(open());
        int survived = 0;
        for (int step = 0; step < 16; step++) {
            Arrays.fill(disk, 1, UNITS, (byte) (step + 2));
            try {
                backUp(dyingAt(step));
                survived++;
            } catch (IOException e) {
                assertThat(e).hasMessage("killed");
            }
            assertAllRestore();
            backUp(open());
            try {
                prune(dyingAt(step), 1);
                survived++;
            } catch (IOException e) {
                assertThat(e).hasMessage("killed");
            }
            assertAllRestore();
            prune(open(), 1);
            assertThat(bytes()).isLessThan(2L * UNITS * UNIT);
        }
        assertThat(survived).as("both have had steps to spare").isGreaterThan(10);
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1, 2})
    void flippedBit_isFound_andHarmsNoEarlierOrLaterBackup(int file) throws IOException {
        String first = backUp(open()).name();
        List<Path> old = files();
        disk[0] = 2;
        String second = backUp(open()).name();
        flip(
                files().stream()
                        .filter(each -> !old.contains(each))
                        .sorted(Comparator.comparing(each -> each.toFile().length()))
                        .toList()
                        .get(file));
        try (Repository repository = open()) {
            assertThat(repository.describe(second, true).damaged()).contains("wrong checksum");
            assertThat(repository.describe(first, true).damaged()).isNull();
        }
        assertThatThrownBy(() -> assertRestores(second)).isInstanceOf(DamagedBackupException.class);
        prune(open(), 1);
        assertRestores(first);
        assertRestores(backUp(open()).name());
    }

    @Test
    void precedentDeletedMeanwhile_failsTheCommit() throws IOException {
        String first = backUp(open()).name();
        try (Repository repository = open();
                Repository other = open();
                BackupWriter writer = new BackupWriter(repository, "db", false)) {
            Manifest.Vm vm = store(writer);
            new Pruner(other).delete(List.of(first), _ -> {});
            assertThatThrownBy(() -> commit(writer, vm)).isInstanceOf(DamagedBackupException.class);
        }
        assertThat(files()).isEmpty();
    }

    @Test
    void pruneBesideABackup_leavesItsPacks() throws IOException {
        backUp(open());
        disk[0] = 2;
        assertRestores(
                backUp(new Repository(new FolderStorage(place, false), () -> prune(open(), 1)))
                        .name());
    }

    @Test
    void retention_keepsTheNewestOfEachPeriod() {
        List<Instant> times =
                Stream.iterate(now, time -> time.plusSeconds(12 * 3600)).limit(70).toList();
        assertThat(new Retention(2, 2, 2, 2).select(times))
                .map(time -> time.toString().substring(5, 13))
                .containsExactlyInAnyOrder(
                        "02-04T12", "02-04T00", "02-03T12", "02-01T12", "01-31T12");
        assertThatThrownBy(() -> new Retention(0, 0, 0, 0)).isInstanceOf(CommandException.class);
    }

    @Test
    void manifestBeyondTheLimit_isRefusedByItsSize_andKeepsItsPacks() throws IOException {
        String large = backUp(open()).name();
        String other = backUp(open()).name();
        try (RandomAccessFile file =
                new RandomAccessFile(place.resolve(large + Repository.MANIFEST).toFile(), "rw")) {
            file.setLength(3L << 30);
        }
        String reason = large + ".backup has 3072 MiB, but the limit for a manifest is 64 MiB";
        int before = files().size();
        List<String> warnings = new ArrayList<>();
        try (Repository repository = open()) {
            assertThat(repository.describe(large, false).damaged()).isEqualTo(reason);
            new Pruner(repository).delete(List.of(other), warnings::add);
        }
        assertThat(warnings).singleElement().asString().endsWith(reason);
        assertThat(files()).hasSize(before - 1);
    }
}
