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
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Collections;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Assertions;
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
    void fill() throws IOException {
        FolderStorage.create(place);
        Arrays.fill(disk, (byte) 1);
    }

    private Repository open() throws IOException {
        return new Repository(new FolderStorage(place), () -> now, () -> {});
    }

    /** Runs around a call of the storage. */
    private interface Interceptor {
        @Nullable Object call(String method, Callable<@Nullable Object> real) throws Exception;
    }

    private Repository open(InstantSource clock, Interceptor interceptor) throws IOException {
        Storage real = new FolderStorage(place);
        InvocationHandler handler =
                (_, method, arguments) ->
                        interceptor.call(method.getName(), () -> method.invoke(real, arguments));
        return new Repository(
                (Storage)
                        Proxy.newProxyInstance(
                                getClass().getClassLoader(),
                                new Class<?>[] {Storage.class},
                                handler),
                clock,
                () -> {});
    }

    /** Returns a place in which something happens just before the first call of a method. */
    private Repository before(String name, Callable<?> event) throws IOException {
        AtomicBoolean pending = new AtomicBoolean(true);
        return open(
                () -> now,
                (method, real) -> {
                    if (method.equals(name) && pending.getAndSet(false)) {
                        event.call();
                    }
                    return real.call();
                });
    }

    private List<String> names() throws IOException {
        try (Repository repository = open()) {
            return repository.names();
        }
    }

    /** Takes a backup that shares no data of the disk with the last. */
    private String backUpAnew() throws IOException {
        Arrays.fill(disk, (byte) (disk[0] + 1));
        return backUp(open()).name();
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
                List.of(),
                Map.of());
    }

    private BackupInfo commit(BackupWriter writer, Manifest.Vm vm) throws IOException {
        now = now.plusSeconds(3600);
        expected.put(Repository.name("db", now), disk.clone());
        return writer.commit("id", now, "stopped", vm, "{}");
    }

    private BackupInfo backUp(Repository repository) throws IOException {
        try (repository;
                BackupWriter writer = new BackupWriter(repository, "db", null, false)) {
            return commit(writer, store(writer));
        }
    }

    private static void prune(Repository repository, int keep) throws IOException {
        try (repository) {
            Pruner pruner = new Pruner(repository, _ -> {});
            pruner.delete(pruner.expired(null, new Retention(keep, 0, 0, 0), _ -> true));
        }
    }

    /** Returns how often listing and pruning so many backups calls the storage. */
    private int callsToListAndPrune(int backups) throws IOException {
        for (int i = names().size(); i < backups; i++) {
            disk[i % UNITS]++;
            backUp(open());
        }
        List<String> calls = new ArrayList<>();
        Repository repository =
                open(
                        () -> now,
                        (method, real) -> {
                            calls.add(method);
                            return real.call();
                        });
        assertThat(repository.list()).hasSize(backups);
        prune(repository, backups / 2);
        assertThat(names()).hasSize(backups / 2);
        assertThat(calls).as("each lists the whole place").filteredOn("list"::equals).hasSize(2);
        return calls.size();
    }

    @Test
    void tenTimesTheBackups_takeAtMostTenTimesTheReads() throws IOException {
        int few = callsToListAndPrune(6);
        assertThat(callsToListAndPrune(60)).isLessThanOrEqualTo(10 * few);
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
        AtomicInteger left = new AtomicInteger(step);
        return open(
                () -> now,
                (method, real) -> {
                    if (!method.equals("close") && left.getAndDecrement() <= 0) {
                        throw new IOException("killed");
                    }
                    return real.call();
                });
    }

    @Test
    void killAtAnyStep_leavesEveryListedBackupWhole() throws IOException {
        backUp(open());
        int survived = 0;
        for (int step = 0; step < 24; step++) {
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
            List<BackupInfo> verified = new Verifier(repository).verify(List.of(second, first));
            assertThat(verified.getFirst().damaged()).contains("wrong checksum");
            assertThat(verified.getLast().damaged()).isNull();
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
                BackupWriter writer = new BackupWriter(repository, "db", null, false)) {
            Manifest.Vm vm = store(writer);
            new Pruner(other, _ -> {}).remove(List.of(first));
            assertThatThrownBy(() -> commit(writer, vm)).isInstanceOf(DamagedBackupException.class);
        }
        assertThat(files()).isEmpty();
    }

    @Test
    void precedentDeletedMeanwhile_leavesNoDamagedBackup_ifTheWriterDies() throws IOException {
        String first = backUp(open()).name();
        Callable<?> kill =
                () -> {
                    throw new IOException("killed");
                };
        try (Repository repository = before("delete", kill);
                Repository other = open();
                BackupWriter writer = new BackupWriter(repository, "db", null, false)) {
            Manifest.Vm vm = store(writer);
            new Pruner(other, _ -> {}).remove(List.of(first));
            assertThatThrownBy(() -> commit(writer, vm)).isInstanceOf(IOException.class);
        } catch (IOException e) {
            assertThat(e).hasMessage("killed");
        }
        assertThat(names()).isEmpty();
    }

    @Test
    void pruneBesideABackup_leavesItsPacks() throws IOException {
        backUp(open());
        disk[0] = 2;
        assertRestores(
                backUp(new Repository(new FolderStorage(place), () -> now, () -> prune(open(), 1)))
                        .name());
    }

    @Test
    void backupsFromTheFuture_stay_andDisplaceNone() throws IOException {
        Instant right = now;
        now = now.plus(Duration.ofDays(365));
        List<String> future = List.of(backUpAnew(), backUpAnew());
        now = right;
        backUpAnew();
        String today = backUpAnew();
        prune(open(), 1);
        assertThat(names()).containsExactly(today, future.getFirst(), future.getLast());
        assertThat(backUp(open()).addedBytes()).as("it builds on today's").isLessThan(4096);
    }

    @Test
    void backupThatIsReadOrProtected_stays_untilItIsReleased() throws IOException {
        String read = backUpAnew();
        String kept = backUpAnew();
        String newest = backUpAnew();
        try (Repository reader = open();
                Repository other = open()) {
            reader.hold(List.of(read), Assertions::fail);
            other.protect(List.of(kept));
            prune(open(), 1);
            assertThat(names()).containsExactly(read, kept, newest);
            assertAllRestore();
            Pruner pruner = new Pruner(other, Assertions::fail);
            assertThatThrownBy(() -> pruner.remove(List.of(newest, read)))
                    .hasMessageContaining("is being read");
            assertThatThrownBy(() -> pruner.remove(List.of(kept)))
                    .hasMessageContaining("is protected");
            other.unprotect(List.of(kept));
        }
        prune(open(), 1);
        assertThat(names()).containsExactly(newest);
    }

    @Test
    void backupThatIsOpenedDuringItsDeletion_isPutBack() throws IOException {
        String read = backUpAnew();
        backUpAnew();
        try (Repository reader = open()) {
            Callable<?> opening =
                    () -> {
                        reader.hold(List.of(read), Assertions::fail);
                        return true;
                    };
            prune(before("delete", opening), 1);
        }
        assertRestores(read);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void backupThatARetentionReplacesDuringAListing_isFollowedByItsSuccessor(boolean verify)
            throws IOException {
        backUpAnew();
        try (Repository repository = open()) {
            String successor = backUpAnew();
            prune(open(), 1);

            assertThat(verify ? new Verifier(repository).verifyAll() : repository.list())
                    .extracting(BackupInfo::name)
                    .containsExactly(successor);
        }
    }

    @Test
    void incompleteListing_deletesNothing_andFailsTheVerification() throws IOException {
        String old = backUp(open()).name();
        String hidden = backUp(open()).name();
        Interceptor gap =
                (_, real) -> {
                    Object result = real.call();
                    if (result instanceof Storage.Listing listing) {
                        listing.files().remove(hidden + Repository.MANIFEST);
                        return new Storage.Listing(listing.files(), List.of("part-1"));
                    }
                    return result;
                };
        try (Repository repository = open(() -> now, gap)) {
            assertThatThrownBy(() -> new Pruner(repository, _ -> {}).remove(List.of(old)))
                    .hasMessageContaining("part-1 cannot be read");
            assertThat(new Verifier(repository).verifyAll())
                    .filteredOn(each -> each.damaged() != null)
                    .extracting(BackupInfo::name)
                    .containsExactly("part-1");
        }
        assertThat(names()).containsExactly(old, hidden);
        assertAllRestore();
    }

    @Test
    void manifestThatIsReadShort_keepsAllPacks() throws IOException {
        String old = backUp(open()).name();
        String newer = backUp(open()).name();
        Path file = place.resolve(newer + Repository.MANIFEST);
        byte[] whole = Files.readAllBytes(file);
        Files.write(file, Arrays.copyOf(whole, 80));
        List<String> warnings = new ArrayList<>();
        try (Repository repository = open()) {
            new Pruner(repository, warnings::add).remove(List.of(old));
        }
        assertThat(warnings).singleElement().asString().contains("no space is freed", newer);
        Files.write(file, whole);
        assertRestores(newer);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void backupThatARetentionHasMadeRoomFor_staysUntilItHasASuccessor(boolean protect)
            throws IOException {
        backUp(open());
        Interceptor pruning =
                (method, real) -> {
                    Object result = real.call();
                    if (method.equals("publish") && names().size() == 2 && reads == UNITS) {
                        prune(open(), 1);
                    }
                    return result;
                };
        try (Repository repository = open(() -> now, pruning)) {
            try (BackupWriter writer = new BackupWriter(repository, "db", null, false)) {
                assertThatThrownBy(() -> commit(writer, store(writer)))
                        .hasMessageContaining("deleted meanwhile");
            }
            assertAllRestore();
            List<String> staying = new ArrayList<>(protect ? names() : List.of());
            try (Repository other = open()) {
                other.protect(staying);
            }
            try (BackupWriter writer = new BackupWriter(repository, "db", null, false)) {
                staying.add(commit(writer, store(writer)).name());
                assertThat(names()).isEqualTo(staying);
            }
        }
        assertAllRestore();
    }

    /** As in restic, the pruner cannot see writers, and goes by the age of packs. */
    @Test
    void prunerWhoseClockIsAhead_neverDamagesACommittedBackup() throws Exception {
        Semaphore written = new Semaphore(0);
        Semaphore resume = new Semaphore(0);
        AtomicInteger drafts = new AtomicInteger();
        Interceptor waiting =
                (method, real) -> {
                    if (method.equals("draft") && drafts.incrementAndGet() == 3) {
                        written.release(); // both packs are published, and the manifest is next
                        resume.acquire();
                    }
                    return real.call();
                };
        FutureTask<BackupInfo> backup = new FutureTask<>(() -> backUp(open(() -> now, waiting)));
        Thread writer = Thread.ofPlatform().start(backup);
        written.acquire();
        AtomicBoolean listed = new AtomicBoolean();
        Interceptor blind =
                (method, real) -> {
                    if (method.equals("delete") && listed.getAndSet(true)) {
                        resume.release();
                        writer.join();
                    }
                    return method.equals("hasNoOtherWriter") ? false : real.call();
                };
        prune(open(() -> now.plus(Duration.ofDays(365)), blind), 1);
        assertThatThrownBy(backup::get).hasCauseInstanceOf(DamagedBackupException.class);
        assertThat(names()).isEmpty();
    }

    @Test
    void repairedPack_isListedAsIntact_onceAllItsUsersAre() throws IOException {
        String whole = backUp(open()).name();
        Path pack = Collections.max(files(), Comparator.comparing(each -> each.toFile().length()));
        disk[UNITS / 2] = 2;
        String spared = backUp(open()).name();
        flip(pack);
        for (String name : List.of(whole, spared)) {
            try (Repository repository = open()) {
                assertThat(new Verifier(repository).verify(List.of(name)))
                        .allMatch(each -> (each.damaged() == null) == name.equals(spared));
                repository.refresh();
                assertThat(repository.list().getFirst().damaged()).isNotNull();
            }
        }
        flip(pack);
        try (Repository repository = open()) {
            new Verifier(repository).verify(List.of(spared));
            repository.refresh();
            assertThat(repository.list()).hasSize(2).allMatch(each -> each.damaged() == null);
        }
    }

    @Test
    void repairedPack_isListedAsIntact_althoughAnotherBackupIsDeletedMeanwhile()
            throws IOException {
        String repaired = backUp(open()).name();
        Path pack = Collections.max(files(), Comparator.comparing(each -> each.toFile().length()));
        flip(pack);
        try (Repository repository = open()) {
            new Verifier(repository).verifyAll();
        }
        flip(pack);
        String other = backUpAnew();
        try (Repository repository = open();
                Repository deleting = open()) {
            assertThat(repository.isMarked(pack.toFile().getName().replace(Repository.PACK, "")))
                    .isTrue();
            new Pruner(deleting, _ -> {}).remove(List.of(other));
            new Verifier(repository).verify(List.of(repaired));
            repository.refresh();
            assertThat(repository.list()).singleElement().matches(each -> each.damaged() == null);
        }
    }

    @Test
    void retention_listsThePlaceAFewTimes_andReadsEachManifestAFewTimes() throws IOException {
        int count = 40;
        for (int i = 0; i < count; i++) {
            backUp(open());
        }
        List<String> calls = new ArrayList<>();
        Interceptor counting =
                (method, real) -> {
                    calls.add(method);
                    return real.call();
                };
        prune(open(() -> now, counting), count / 2);
        assertThat(names()).hasSize(count / 2);
        assertThat(calls).filteredOn("fetch"::equals).hasSize(2 * count);
        assertThat(calls).filteredOn(call -> !call.equals("fetch")).hasSizeLessThan(12);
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
            assertThat(repository.list().getFirst().damaged()).isEqualTo(reason);
            new Pruner(repository, warnings::add).remove(List.of(other));
        }
        assertThat(warnings).singleElement().asString().endsWith(reason);
        assertThat(files()).hasSize(before - 1);
    }
}
