package io.queztl.store.backup;

import io.queztl.api.backup.BackupInfo;
import io.queztl.images.disk.DiskUnits;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.MigratableImage;
import io.queztl.images.disk.UnlockedImage;
import io.queztl.store.checkpoint.Checkpoint;
import io.queztl.store.checkpoint.DeltaSender;
import io.queztl.store.transfer.Content;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Writes one backup. It only adds files, so no failure harms an earlier backup. */
public final class BackupWriter implements Closeable {
    private static final String PRECEDENT_GONE = "an earlier backup was deleted meanwhile";

    private final Repository repository;
    private final String subject;
    private final @Nullable Schedule schedule;
    private final Precedents earlier = new Precedents();

    // Apart, because the next backup reads only the indexes, and other VMs share only fixed files.
    private final PackWriter data;
    private final PackWriter indexes;
    private final PackWriter fixed;

    private final List<FolderCopy> folders = new ArrayList<>();
    private final byte[] buffer = new byte[DiskUnits.UNIT];
    private boolean mayBeCommitted;

    /** The name and {@linkplain ScheduleBook.Entry#id id} of a schedule. */
    public record Schedule(String name, @Nullable String id) {
        /** Returns whether it has taken a backup. */
        public boolean owns(BackupInfo backup) {
            return id == null
                    ? backup.scheduleId() == null && name.equals(backup.schedule())
                    : id.equals(backup.scheduleId());
        }
    }

    /**
     * Begins a backup.
     *
     * @param subject the start of its name
     * @param schedule that takes it, if any
     * @param full use nothing of earlier backups
     */
    public BackupWriter(
            Repository repository, String subject, @Nullable Schedule schedule, boolean full) {
        this.repository = repository;
        this.subject = subject;
        this.schedule = schedule;
        data = new PackWriter(repository);
        indexes = new PackWriter(repository);
        fixed = new PackWriter(repository);
        if (!full) {
            earlier.load(repository, subject);
        }
    }

    /** Returns the parts that an incremental source may be based on. */
    public List<Checkpoint.Part> earlierParts() {
        return earlier.parts.stream().map(Manifest.Part::part).toList();
    }

    /** Stores what a disk or file has that the last backup lacks. */
    public Manifest.Part store(DeltaSender.Source source) throws IOException {
        Checkpoint.Part part = source.part();
        Manifest.Part old =
                earlier.parts.stream()
                        .filter(each -> each.part().target().equals(part.target()))
                        .findAny()
                        .orElse(null);
        if (old == null && source.incremental()) {
            throw new IOException("the VM offers changes to a disk that no backup has");
        }
        boolean same = old != null && old.part().equals(part);
        StreamReader before =
                new StreamReader(
                        repository, old == null ? ChunkStream.EMPTY : old.data(), part.size());
        StreamWriter stream = new StreamWriter(data, indexes, before, earlier.retired);
        BitSet changed = same ? new BitSet() : source.units().units();
        BitSet all = same || source.incremental() ? before.units() : new BitSet();
        all.or(changed);
        for (int unit = all.nextSetBit(0);
                unit >= 0 && (long) unit * DiskUnits.UNIT < part.size();
                unit = all.nextSetBit(unit + 1)) {
            Chunk previous = before.chunk(unit);
            if (previous != null && !changed.get(unit)) {
                carryOver(previous, stream);
            } else if (!copy(source.units(), unit, previous, stream)
                    && part.target().backing() != null) {
                stream.add(Chunk.zeros(unit));
            }
            data.publish();
        }
        return new Manifest.Part(part, stream.finish());
    }

    private void carryOver(Chunk chunk, StreamWriter stream) throws IOException {
        if (earlier.retired.contains(chunk.pack())) {
            stream.add(chunk.number(), repository.read(chunk), chunk.length(), chunk.hash(), null);
        } else {
            stream.add(chunk);
        }
    }

    /** Adds a unit without its trailing zeros; returns false if it has nothing else. */
    private boolean copy(DiskUnits from, int unit, @Nullable Chunk previous, StreamWriter stream)
            throws IOException {
        repository.pulse.beat();
        int length = from.read(unit, buffer) ? buffer.length : 0;
        while (length > 0 && buffer[length - 1] == 0) {
            length--;
        }
        if (length > 0) {
            stream.add(unit, buffer, length, Chunk.hash(buffer, length), previous);
        }
        return length > 0;
    }

    /** Stores an unchanging file, unless the place has its content. */
    public Manifest.Fixed store(Path file, Content content) throws IOException {
        try (DiskUnits from =
                new UnlockedImage(file, ImageFormat.RAW, false, MigratableImage.Baseline.ZEROES)) {
            ChunkStream stored = earlier.use(content);
            if (stored == null) {
                StreamWriter stream =
                        new StreamWriter(
                                fixed,
                                fixed,
                                new StreamReader(repository, ChunkStream.EMPTY, 0),
                                Set.of());
                BitSet units = from.units();
                for (int unit = units.nextSetBit(0); unit >= 0; unit = units.nextSetBit(unit + 1)) {
                    copy(from, unit, null, stream);
                    fixed.publish();
                }
                stored = stream.finish();
            }
            return new Manifest.Fixed(content, from.size(), Files.isExecutable(file), stored);
        }
    }

    /** Begins the copy of a folder volume, which is closed with this writer. */
    public FolderCopy folder(String volume, Path folder) throws IOException {
        folders.add(
                new FolderCopy(
                        folder,
                        repository,
                        earlier.folders.get(volume),
                        earlier.retired,
                        data,
                        indexes));
        return folders.getLast();
    }

    /**
     * Makes the data durable, and then the {@link Manifest} with these components.
     *
     * @throws DamagedBackupException if what it relies on was deleted meanwhile
     */
    public BackupInfo commit(
            String id, Instant taken, String state, Manifest.@Nullable Vm vm, String configuration)
            throws IOException {
        Map<String, Long> sizes = new TreeMap<>();
        for (PackWriter packs : List.of(data, indexes, fixed)) {
            packs.close();
            packs.publish();
            sizes.putAll(packs.sizes);
        }
        long added = sizes.values().stream().mapToLong(Long::longValue).sum();
        for (ChunkStream stream : vm == null ? List.<ChunkStream>of() : vm.streams()) {
            stream.packs()
                    .keySet()
                    .forEach(pack -> sizes.putIfAbsent(pack, earlier.sizes.getOrDefault(pack, 0L)));
        }
        Instant time = taken.truncatedTo(ChronoUnit.MILLIS);
        while (repository.has(Repository.name(subject, time))) {
            time = time.plusMillis(1);
        }
        Manifest manifest =
                new Manifest(
                        id,
                        time,
                        state,
                        vm,
                        configuration,
                        sizes,
                        added,
                        schedule == null ? null : schedule.name(),
                        schedule == null ? null : schedule.id());
        String name = Repository.name(subject, time);
        byte[] encoded = manifest.encode();
        Repository.checkManifestSize(name, encoded.length);
        Files.write(repository.storage.draft(name + Repository.MANIFEST), encoded);
        if (!earlier.used.isEmpty()) {
            // A manifest that has to be withdrawn stays, damaged, if this process dies first.
            repository.refresh();
            if (!earlier.used.stream().allMatch(repository::has)) {
                throw new DamagedBackupException(PRECEDENT_GONE);
            }
        }
        repository.pulse.beat();
        mayBeCommitted = true;
        repository.storage.publish(name + Repository.MANIFEST);
        // A pruner that deletes a precedent after this listing sees the new manifest.
        repository.refresh();
        if (repository.damage(manifest, sizes.keySet()) instanceof String damage) {
            repository.storage.delete(List.of(name + Repository.MANIFEST));
            throw new DamagedBackupException(damage);
        }
        if (!earlier.used.stream().allMatch(repository::has)) {
            // It stays until it has a successor: a retention may have made room for it.
            repository.doubtful.add(name);
            throw new DamagedBackupException(PRECEDENT_GONE);
        }
        if (!repository.doubtful.isEmpty()) {
            new Pruner(repository, _ -> {}).withdraw(repository.doubtful);
            repository.doubtful.clear();
        }
        return manifest.info(name, null, false);
    }

    /** Gives back the space of a backup that has failed; {@link Pruner} frees what remains. */
    @Override
    public void close() throws IOException {
        folders.forEach(FolderCopy::close);
        try (data;
                indexes;
                fixed) {
            List<String> packs =
                    Stream.of(data, indexes, fixed)
                            .flatMap(each -> each.sizes.keySet().stream())
                            .map(pack -> pack + Repository.PACK)
                            .toList();
            if (!mayBeCommitted && !packs.isEmpty()) {
                repository.refresh();
                repository.storage.delete(packs);
            }
        }
    }
}
