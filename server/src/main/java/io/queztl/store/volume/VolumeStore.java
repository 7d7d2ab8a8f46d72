package io.queztl.store.volume;

import io.queztl.api.resource.VolumeInfo;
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
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Named volumes: folders that outlive the VMs which have them, {@code
 * $XDG_DATA_HOME/queztl/volumes/NAME}. A volume is there as a whole or not at all.
 */
public final class VolumeStore {
    private static final Pattern NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9_.-]{0,127}");
    private static final String NEW = ".new-";
    private static final String OLD = ".old-";
    private static final String DATA = "_data";
    private static final String FACTS = "volume.json";
    private static final String LOCK = "lock";
    private static final long VERSION = 1;
    private static final int MAX_BYTES = 16 << 20;

    private final Path root;

    private VolumeStore(Path root) {
        this.root = root;
    }

    /** The one of the user of this environment. */
    public static VolumeStore of(Home home) {
        return new VolumeStore(DataFolder.of(home).resolve("volumes"));
    }

    /**
     * Whether a folder is that of a volume: a new one begins with what the guest has at its path.
     */
    public static boolean isVolume(Path folder) {
        return folder.endsWith(DATA) && Files.exists(folder.resolveSibling(FACTS));
    }

    /** Whether a volume can have this name. */
    public static boolean isName(String name) {
        return NAME.matcher(name).matches();
    }

    /** The folder that guests get of the volume with this name, which need not exist. */
    public Path folder(String name) {
        return root.resolve(name).resolve(DATA);
    }

    /**
     * The name of the volume that a path is in, whatever its data folder; null if it is in none.
     */
    public static @Nullable String nameAround(Path path) {
        Path home = homeAround(path);
        return home == null ? null : String.valueOf(home.getFileName());
    }

    private static @Nullable Path homeAround(Path path) {
        for (Path each = path.toAbsolutePath().normalize(); each != null; each = each.getParent()) {
            Path home = each.getParent();
            Path store = home == null ? null : home.getParent();
            if (store != null && each.endsWith(DATA) && store.endsWith("queztl/volumes")) {
                return home;
            }
        }
        return null;
    }

    /**
     * Keeps the volume that a path is in from being deleted, until the lock is closed.
     *
     * @return null if the path is in no volume, or the volume cannot be locked
     * @throws CommandException if the volume has been deleted
     */
    public static @Nullable LockFile use(Path path) {
        Path home = homeAround(path);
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
                return null; // a full or read-only file system does not keep a VM from its data
            }
        }
        throw new CommandException(
                ErrorCode.HOST_FAILURE,
                "the volume '%s' does not exist; create it with 'queztl volume create %s'."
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

    /**
     * Makes a volume, unless there is one of that name: then that is it, as in Docker.
     *
     * @throws CommandException if the name makes none, or it cannot be kept
     */
    public VolumeInfo create(String name, Map<String, String> labels) {
        if (!NAME.matcher(name).matches()) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "'%s' is no name for a volume: letters, digits, '.', '_' and '-', at most 128, a letter or digit first."
                            .formatted(name));
        }
        VolumeInfo there = find(name);
        if (there != null) {
            return there;
        }
        Map<String, Object> facts = new LinkedHashMap<>();
        facts.put("version", VERSION);
        facts.put("created", Instant.now().toString());
        facts.put("labels", new TreeMap<>(labels));
        byte[] text = (Json.write(facts) + "\n").getBytes(StandardCharsets.UTF_8);
        if (text.length > MAX_BYTES) {
            throw CommandException.usage(
                    "the labels of the volume '%s' exceed 16 MiB; shorten them.".formatted(name));
        }
        try {
            Path work = WorkFolder.make(DataFolder.createPrivate(root), NEW);
            try {
                Path part = Files.createDirectory(work.resolve(name));
                Files.createDirectory(part.resolve(DATA));
                Files.createFile(part.resolve(LOCK));
                Files.write(part.resolve(FACTS), text);
                DurableFiles.publish(part, root.resolve(name));

            } finally {
                CacheFolder.delete(work);
            }
        } catch (IOException e) {
            VolumeInfo others = find(name);
            if (others != null) {
                return others; // somebody was quicker
            }
            throw DataFolder.refused(root, "the volume '%s' cannot be made".formatted(name), e);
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
            throw DataFolder.refused(root, "the volumes cannot be listed", e);
        }
        all.sort(Comparator.comparing(VolumeInfo::name));
        return all;
    }

    /** The volume of a name, which may be damaged; null if there is none. */
    public @Nullable VolumeInfo find(String name) {
        if (!isName(name)) {
            return null;
        }
        Path folder = root.resolve(name);
        try {
            return read(name, folder);
        } catch (IOException | Json.SyntaxException | DateTimeParseException e) {
            String damage =
                    e instanceof NoSuchFileException
                            ? FACTS + " is missing"
                            : FACTS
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
        Path file = folder.resolve(FACTS);
        if (Files.size(file) > MAX_BYTES
                || !(Json.parse(Files.readString(file)) instanceof Map<?, ?> facts)) {
            throw new IOException("it is no description of a volume");
        }
        if (!Objects.equals(facts.get("version"), VERSION)) {
            throw new IOException(
                    "its version is not %d; a newer Queztl may read it".formatted(VERSION));
        }
        if (!(facts.get("labels") instanceof Map<?, ?> labels)) {
            throw new IOException("it has no labels");
        }
        Map<String, String> texts = new TreeMap<>();
        labels.forEach((key, value) -> texts.put(String.valueOf(key), String.valueOf(value)));
        Instant created = Instant.parse(String.valueOf(facts.get("created")));
        if (Files.isDirectory(folder(name))) {
            return new VolumeInfo(name, folder(name), created, texts, null);
        }
        return Files.exists(file)
                ? new VolumeInfo(name, folder(name), created, Map.of(), DATA + " is missing")
                : null;
    }

    /**
     * The same.
     *
     * @throws CommandException if there is none
     */
    public VolumeInfo get(String name) {
        VolumeInfo volume = find(name);
        if (volume == null) {
            throw new CommandException(
                    ErrorCode.NOT_FOUND,
                    "there is no volume '%s'; 'queztl volume ls' lists those that there are."
                            .formatted(name));
        }
        return volume;
    }

    /**
     * Deletes a volume with all that is in it.
     *
     * @throws CommandException with {@link ExitStatus#REFUSED} if a running VM uses it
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
                            "the volume '%s' is in use by a running VM; stop that VM first ('queztl ps' and 'queztl pool ls' list them)."
                                    .formatted(volume.name()));
                }
                WorkFolder.discard(home, OLD);
            }
        } catch (NoSuchFileException e) {
            // Another command has deleted it.

        } catch (IOException e) {
            throw DataFolder.refused(
                    root, "the volume '%s' cannot be deleted".formatted(volume.name()), e);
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
