package io.queztl.store.volume;

import io.queztl.api.resource.VolumeInfo;
import io.queztl.api.spec.VolumePaths;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.base.files.LockFile;
import io.queztl.base.files.WorkFolder;
import io.queztl.base.json.Json;
import io.queztl.linux.DurableFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Named volumes: folders that outlive the VMs which use them, {@code
 * $XDG_DATA_HOME/queztl/volumes/NAME}. A volume is created and deleted atomically.
 */
public final class VolumeStore {
    private static final String NEW = ".new-";
    private static final String OLD = ".old-";
    private static final String METADATA = "volume.json";
    private static final String LOCK = "lock";
    private static final long VERSION = 1;
    private static final int MAX_BYTES = 16 << 20;

    private final Path root;

    private VolumeStore(Path root) {
        this.root = root;
    }

    /** The store in the data folder of {@code home}. */
    public static VolumeStore of(Home home) {
        return new VolumeStore(VolumePaths.root(home));
    }

    /**
     * Whether a folder belongs to a volume. A new volume is filled with the guest's files at its
     * mount point.
     */
    public static boolean isVolume(Path folder) {
        return folder.endsWith(VolumePaths.DATA) && Files.exists(folder.resolveSibling(METADATA));
    }

    /** The folder that guests mount of the volume with this name, which need not exist. */
    public Path folder(String name) {
        return root.resolve(name).resolve(VolumePaths.DATA);
    }

    /**
     * Protects the volume that contains a path from deletion, until the lock is closed.
     *
     * @return null if the path is in no volume, or the volume cannot be locked
     * @throws CommandException if the volume has been deleted
     */
    public static @Nullable LockFile use(Path path) {
        Path home = VolumePaths.volumeAround(path);
        if (home == null) {
            return null;
        }
        try {
            LockFile lock = LockFile.shared(home.resolve(LOCK));
            if (Files.exists(home.resolve(LOCK))) {
                return lock;
            }
            lock.close(); // it was deleted while this process waited
        } catch (IOException e) {
            if (Files.exists(home)) {
                return null; // a full or read-only file system must not stop a VM from starting
            }
        }
        throw new CommandException(
                ErrorCode.HOST_FAILURE,
                "volume '%s' does not exist; create it with 'queztl volume create %s'."
                        .formatted(home.getFileName(), home.getFileName()));
    }

    /** Whether a running VM uses a volume. */
    public boolean isLocked(VolumeInfo volume) {
        Path file = root.resolve(volume.name()).resolve(LOCK);
        if (!Files.isRegularFile(file)) {
            return false;
        }
        try (LockFile lock = LockFile.tryExclusive(file)) {
            return lock == null;
        } catch (IOException e) {
            return false; // deleted meanwhile
        }
    }

    /** Counts the processes that have locked a volume, as running VMs do (proc_locks(5)). */
    public long holders(VolumeInfo volume) {
        try {
            Object inode =
                    Files.getAttribute(root.resolve(volume.name()).resolve(LOCK), "unix:ino");
            return Files.readAllLines(Path.of("/proc/locks")).stream()
                    .filter(line ->
                            line.contains(" READ ") && line.endsWith(":" + inode + " 0 EOF"))
                    .count();
        } catch (IOException e) {
            return isLocked(volume) ? 1 : 0;
        }
    }

    /**
     * Creates a volume. If it exists, returns it unchanged, as Docker does.
     *
     * @throws CommandException if the name is invalid, or the volume cannot be saved
     */
    public VolumeInfo create(String name, Map<String, String> labels) {
        if (!VolumePaths.isName(name)) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "invalid volume name '%s'; use at most 128 letters, digits, '.', '_' and '-', starting with a letter or digit."
                            .formatted(name));
        }
        VolumeInfo existing = find(name);
        if (existing != null) {
            return existing;
        }
        Map<String, Object> metadata = new LinkedHashMap<>();
        metadata.put("version", VERSION);
        metadata.put("created", Instant.now().toString());
        metadata.put("labels", new TreeMap<>(labels));
        byte[] text = (Json.write(metadata) + "\n").getBytes(StandardCharsets.UTF_8);
        if (text.length > MAX_BYTES) {
            throw CommandException.usage(
                    "the labels of the volume '%s' exceed 16 MiB; shorten them.".formatted(name));
        }
        try {
            Path work = WorkFolder.make(DataFolder.createPrivate(root), NEW);
            try {
                Path part = Files.createDirectory(work.resolve(name));
                Files.createDirectory(part.resolve(VolumePaths.DATA));
                Files.createFile(part.resolve(LOCK));
                Files.write(part.resolve(METADATA), text);
                DurableFiles.publish(part, root.resolve(name));

            } finally {
                CacheFolder.delete(work);
            }
        } catch (IOException e) {
            VolumeInfo concurrent = find(name);
            if (concurrent != null) {
                return concurrent; // another process has just created it
            }
            throw DataFolder.refused(root, "cannot create volume '%s'".formatted(name), e);
        }
        return get(name);
    }

    /** All volumes by name, including damaged ones. */
    public List<VolumeInfo> list() {
        if (!Files.isDirectory(root)) {
            return List.of();
        }
        List<VolumeInfo> all = new ArrayList<>();
        try (Stream<Path> files = Files.list(root)) {
            for (Path file : files.toList()) {
                VolumeInfo volume = find(String.valueOf(file.getFileName()));
                if (volume != null) {
                    all.add(volume);
                }
            }
        } catch (IOException e) {
            throw DataFolder.refused(root, "cannot list the volumes", e);
        }
        all.sort(Comparator.comparing(VolumeInfo::name));
        return all;
    }

    /** The volume of a name, which may be damaged; null if there is none. */
    public @Nullable VolumeInfo find(String name) {
        if (!VolumePaths.isName(name)) {
            return null;
        }
        Path folder = root.resolve(name);
        try {
            return read(name, folder);
        } catch (IOException | Json.SyntaxException | DateTimeParseException e) {
            String damage =
                    e instanceof NoSuchFileException
                            ? METADATA + " is missing"
                            : METADATA
                                    + " cannot be read: "
                                    + (e instanceof IOException io
                                            ? CacheFolder.reason(io)
                                            : e.getMessage());
            return Files.exists(folder, LinkOption.NOFOLLOW_LINKS)
                    ? new VolumeInfo(name, folder(name), Instant.EPOCH, Map.of(), damage)
                    : null;
        }
    }

    private @Nullable VolumeInfo read(String name, Path folder)
            throws IOException, Json.SyntaxException {
        Path file = folder.resolve(METADATA);
        if (Files.size(file) > MAX_BYTES
                || !(Json.parse(Files.readString(file)) instanceof Map<?, ?> metadata)) {
            throw new IOException("it does not describe a volume");
        }
        if (!Objects.equals(metadata.get("version"), VERSION)) {
            throw new IOException(
                    "its version is not %d; a newer Queztl may read it".formatted(VERSION));
        }
        if (!(metadata.get("labels") instanceof Map<?, ?> labels)) {
            throw new IOException("it has no labels");
        }
        Map<String, String> texts = new TreeMap<>();
        labels.forEach((key, value) -> texts.put(String.valueOf(key), String.valueOf(value)));
        Instant created = Instant.parse(String.valueOf(metadata.get("created")));
        if (Files.isDirectory(folder(name))) {
            return new VolumeInfo(name, folder(name), created, texts, null);
        }
        return Files.exists(file)
                ? new VolumeInfo(
                        name, folder(name), created, Map.of(), VolumePaths.DATA + " is missing")
                : null;
    }

    /**
     * Returns a volume that must exist, but may be damaged.
     *
     * @throws CommandException if there is none
     */
    public VolumeInfo get(String name) {
        VolumeInfo volume = find(name);
        if (volume == null) {
            throw new CommandException(
                    ErrorCode.NOT_FOUND,
                    "there is no volume '%s'; 'queztl volume ls' lists the volumes."
                            .formatted(name));
        }
        return volume;
    }

    /**
     * Deletes a volume and its data.
     *
     * @throws CommandException with {@link ErrorCode#CONFLICT} if a running VM uses it
     */
    public void remove(VolumeInfo volume) {
        Path home = root.resolve(volume.name());
        Path file = home.resolve(LOCK);
        try {
            if (!Files.isRegularFile(file)) {
                // No VM has ever locked it, and a full disk may have no room for the file.
                WorkFolder.discard(home, OLD);
                return;
            }
            try (LockFile lock = lockForRemoval(file)) {
                if (lock == null) {
                    throw new CommandException(
                            ErrorCode.CONFLICT,
                            "volume '%s' is in use by a running VM; stop that VM first ('queztl ps' and 'queztl pool ls' list them)."
                                    .formatted(volume.name()));
                }
                WorkFolder.discard(home, OLD);
            }
        } catch (NoSuchFileException e) {
            // Another command has deleted it.

        } catch (IOException e) {
            throw DataFolder.refused(root, "cannot delete volume '%s'".formatted(volume.name()), e);
        }
    }

    /** {@link #isLocked} takes the lock for a moment, so one refusal proves nothing. */
    private static @Nullable LockFile lockForRemoval(Path file) throws IOException {
        LockFile lock = LockFile.tryExclusive(file);
        for (int i = 0; lock == null && i < 5; i++) {
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(10));
            lock = LockFile.tryExclusive(file);
        }
        return lock;
    }
}
