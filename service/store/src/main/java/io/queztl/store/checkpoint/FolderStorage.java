package io.queztl.store.checkpoint;

import io.queztl.base.files.FileTrees;
import io.queztl.images.disk.DiskUnits;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.HostFile;
import io.queztl.linux.LinuxException;
import io.queztl.store.journal.SegmentFiles;
import io.queztl.store.journal.Segments;
import java.io.IOException;
import java.io.InputStream;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The real {@link CopyStorage}. One thread at a time uses it. */
final class FolderStorage implements CopyStorage {
    /** Checkpoints leave this much space to the node's own VMs, logs and records. */
    private static final long RESERVE_BYTES = 128 << 20;

    private static final int WRITES_PER_SPACE_CHECK = 64;
    private static final int MAX_ROOT_BYTES = 128 << 20;
    private static final String EPOCH = "epoch-";

    private final Path folder;
    private final HostFile units;
    private final MemorySegment buffer = Arena.ofAuto().allocate(DiskUnits.UNIT);
    private int writes;

    /** Opens the files in a folder, and creates those that are missing. */
    FolderStorage(Path folder) throws IOException {
        this.folder = folder;
        Path file = DurableFiles.createFolders(folder).resolve("units");
        if (!Files.exists(file)) {
            DurableFiles.create(file, new byte[0]);
        }
        if (epochFile() == null) {
            DurableFiles.create(folder.resolve(EPOCH + 0), new byte[0]);
        }
        try (DirectoryStream<Path> left =
                Files.newDirectoryStream(folder, DurableFiles.PART + "*")) {
            left.forEach(FileTrees::deleteQuietly);
        }
        try {
            units = HostFile.open(file.toString(), false);
        } catch (LinuxException e) {
            throw failure("open", e);
        }
    }

    private IOException failure(String action, LinuxException e) {
        return new IOException(
                "cannot %s %s/units: %s".formatted(action, folder, e.getMessage()), e);
    }

    @Override
    public byte @Nullable [] root() throws IOException {
        // A process may have died between the rename and this sync.
        DurableFiles.syncFolder(folder);
        try (InputStream in = Files.newInputStream(folder.resolve("root"))) {
            return in.readNBytes(MAX_ROOT_BYTES);
        } catch (NoSuchFileException e) {
            return null;
        }
    }

    @Override
    public void root(byte[] bytes) throws IOException {
        DurableFiles.write(folder.resolve("root"), bytes);
    }

    private @Nullable Path epochFile() throws IOException {
        try (Stream<Path> files = Files.list(folder)) {
            return files.filter(file ->
                            String.valueOf(file.getFileName()).matches(EPOCH + "[0-9]{1,18}"))
                    .findAny()
                    .orElse(null);
        }
    }

    private Path existingEpochFile() throws IOException {
        Path file = epochFile();
        if (file == null) {
            throw new NoSuchFileException(folder.resolve(EPOCH + "*").toString());
        }
        return file;
    }

    @Override
    public long epoch() throws IOException {
        return Long.parseLong(
                String.valueOf(existingEpochFile().getFileName()).substring(EPOCH.length()));
    }

    @Override
    public void epoch(long epoch) throws IOException {
        DurableFiles.move(existingEpochFile(), folder.resolve(EPOCH + epoch));
    }

    private static long offset(int slot) {
        return (long) slot * DiskUnits.UNIT;
    }

    @Override
    public void read(int slot, byte[] target) throws IOException {
        try {
            buffer.asSlice(units.readAll(offset(slot), buffer)).fill((byte) 0);
        } catch (LinuxException e) {
            throw failure("read", e);
        }
        MemorySegment.ofArray(target).copyFrom(buffer);
    }

    @Override
    public void write(int slot, byte[] source) throws IOException {
        if (writes % WRITES_PER_SPACE_CHECK == 0
                && folder.toFile().getUsableSpace() < RESERVE_BYTES) {
            throw new IOException(
                    "less than %d MiB are free in %s; free some disk space"
                            .formatted(RESERVE_BYTES >> 20, folder));
        }
        writes++;
        try {
            units.writeAll(offset(slot), buffer.copyFrom(MemorySegment.ofArray(source)));
        } catch (LinuxException e) {
            throw failure("write", e);
        }
    }

    @Override
    public void sync() throws IOException {
        try {
            units.sync();
        } catch (LinuxException e) {
            throw failure("sync", e);
        }
    }

    @Override
    public void release(int from, int to) throws IOException {
        try {
            long end = Math.min(offset(to), units.length());
            if (offset(from) < end) {
                units.allocate(HostFile.PUNCH_HOLE, offset(from), end - offset(from));
            }
        } catch (LinuxException e) {
            throw failure("free space in", e);
        }
    }

    @Override
    public Segments segments() {
        return new SegmentFiles(folder, RESERVE_BYTES);
    }

    @Override
    public void close() {
        units.close();
    }
}
