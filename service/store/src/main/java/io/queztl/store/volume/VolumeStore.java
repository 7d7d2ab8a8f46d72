package io.queztl.store.volume;

import io.queztl.api.resource.VolumeInfo;
import io.queztl.api.spec.VolumePaths;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.base.files.LockFile;
import io.queztl.base.files.WorkFolder;
import io.queztl.base.json.Json;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Reasons;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Named volumes: folders and disks that outlive the VMs which use them, {@code
 * $XDG_DATA_HOME/queztl/volumes/NAME}. A volume is created and deleted atomically.
 */
public final class VolumeStore {
    private static final String NEW = ".new-";
    private static final String OLD = ".old-";
    private static final String METADATA = VolumeFile.NAME;
    private static final String LOCK = "lock";

    private final Path root;

    private VolumeStore(Path root) {
        this.root = root;
    }

    /** The store in the data folder of {@code home}. */
    public static VolumeStore of(Home home) {
        return new VolumeStore(VolumePaths.root(home));
    }

    /** A store in another folder, whose volumes no VM can use. */
    public static VolumeStore at(Path root) {
        return new VolumeStore(root);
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
                "volume '%1$s' does not exist; create it with 'queztl volume create %1$s', or fetch it from another node with 'queztl volume move %1$s'."
                        .formatted(home.getFileName()));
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
        return create(
                name, new VolumeFile(Instant.now(), labels, null, 0), FileTrees::createForAllUsers);
    }

    /**
     * Creates a volume whose {@link VolumePaths#DATA} is a symbolic link to a folder. If it exists,
     * returns it unchanged.
     *
     * @throws CommandException if there is no such folder
     */
    public VolumeInfo createOnFolder(String name, Map<String, String> labels, Path folder) {
        if (find(name) == null && !(folder.isAbsolute() && Files.isDirectory(folder))) {
            throw CommandException.usage(
                    "cannot create volume '%s' on %s: it is not the absolute path of a folder; create the folder first."
                            .formatted(name, folder));
        }
        return create(
                name,
                new VolumeFile(Instant.now(), labels, null, 0),
                data -> Files.createSymbolicLink(data, folder));
    }

    /** The folder of {@link #createOnFolder}; null for other volumes. */
    public static @Nullable Path boundFolder(Path data) {
        try {
            return Files.readSymbolicLink(data);
        } catch (IOException e) {
            return null;
        }
    }

    /**
     * Creates a local disk volume. If it exists, returns it unchanged.
     *
     * @throws CommandException if a folder volume has the name
     */
    public VolumeInfo createDisk(String name, Map<String, String> labels, long bytes) {
        VolumeInfo.Disk.checkSize(bytes);
        VolumeInfo volume =
                create(
                        name,
                        new VolumeFile(Instant.now(), labels, VolumeFile.LOCAL, 0),
                        data ->
                                EmptyDisk.write(
                                        Files.createDirectory(data).resolve(VolumePaths.DISK),
                                        bytes));
        volume.requireDisk();
        return volume;
    }

    /**
     * Creates a local disk volume without its image file, which the caller puts at {@link
     * VolumePaths#disk}. Until then the volume counts as damaged.
     */
    public VolumeInfo createForDisk(String name, Map<String, String> labels) {
        return createEmpty(name, Instant.now(), labels, true);
    }

    /**
     * Creates what a volume of another node is copied into; for a disk, see {@link #createForDisk}.
     */
    public VolumeInfo createEmpty(
            String name, Instant created, Map<String, String> labels, boolean disk) {
        return create(
                name,
                new VolumeFile(created, labels, disk ? VolumeFile.LOCAL : null, 0),
                FileTrees::createForAllUsers);
    }

    /**
     * Creates or updates the entry for one of the cluster's volumes on RBD, unless a volume of this
     * node has the name.
     */
    public void mirror(
            String name, Instant created, Map<String, String> labels, VolumeInfo.Disk disk) {
        VolumeFile metadata = new VolumeFile(created, labels, disk.location(), disk.bytes());
        VolumeInfo known = create(name, metadata, Files::createDirectory);
        if (known.disk() instanceof VolumeInfo.Disk old && old.shared() && !old.equals(disk)) {
            try {
                DurableFiles.write(root.resolve(name).resolve(METADATA), metadata.encode(name));
            } catch (IOException e) {
                throw DataFolder.refused(root, "cannot update volume '%s'".formatted(name), e);
            }
        }
    }

    /** Whether a name is that of one of the cluster's volumes on RBD; see {@link #mirror}. */
    public boolean isMirrored(String name) {
        return find(name) instanceof VolumeInfo volume && volume.shared();
    }

    /** Rejects an invalid name of a volume. */
    public static void checkName(String name) {
        if (!VolumePaths.isName(name)) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "invalid volume name '%s'; use at most 128 letters, digits, '.', '_' and '-', starting with a letter or digit."
                            .formatted(name));
        }
    }

    /** Creates the {@link VolumePaths#DATA} of a new volume. */
    private interface Content {
        void create(Path data) throws IOException;
    }

    private VolumeInfo create(String name, VolumeFile metadata, Content content) {
        checkName(name);
        VolumeInfo existing = find(name);
        if (existing != null) {
            return existing;
        }
        byte[] text = metadata.encode(name);
        try (Draft draft = new Draft(name, text)) {
            content.create(draft.data());
            DurableFiles.syncTree(draft.data());
            draft.publish();
        } catch (IOException e) {
            VolumeInfo concurrent = find(name);
            if (concurrent != null) {
                return concurrent; // another process has just created it
            }
            throw DataFolder.refused(root, "cannot create volume '%s'".formatted(name), e);
        }
        return get(name);
    }

    /** A volume that is being filled, and does not exist until it is published. */
    public final class Draft implements AutoCloseable {
        private final String name;
        private final byte[] metadata;
        private final Path work;

        private Draft(String name, byte[] metadata) throws IOException {
            this.name = name;
            this.metadata = metadata;
            work = WorkFolder.make(DataFolder.createPrivate(root), NEW);
        }

        /** Returns the path of its {@link VolumePaths#DATA}, which the caller creates. */
        public Path data() throws IOException {
            return Files.createDirectories(work.resolve(name)).resolve(VolumePaths.DATA);
        }

        /** Makes it a volume, once its data is durable; fails if one has its name. */
        public void publish() throws IOException {
            Path part = work.resolve(name);
            Files.createFile(part.resolve(LOCK));
            Files.write(part.resolve(METADATA), metadata);
            DurableFiles.sync(part.resolve(METADATA));
            DurableFiles.syncFolder(part);
            DurableFiles.move(part, root.resolve(name));
        }

        @Override
        public void close() {
            FileTrees.deleteQuietly(work);
        }
    }

    /** Begins the copy of another node's volume. */
    public Draft draft(VolumeInfo original) throws IOException {
        checkName(original.name());
        String disk = original.disk() == null ? null : VolumeFile.LOCAL;
        return new Draft(
                original.name(),
                new VolumeFile(original.created(), original.labels(), disk, 0)
                        .encode(original.name()));
    }

    /** A volume that no VM can start with until this is closed. */
    public final class Held implements AutoCloseable {
        private final Path folder;
        private final @Nullable LockFile lock;

        private Held(Path folder, @Nullable LockFile lock) {
            this.folder = folder;
            this.lock = lock;
        }

        /** Deletes the volume and its data. */
        public void remove() {
            try {
                WorkFolder.discard(folder, OLD);
            } catch (NoSuchFileException e) {
                // Another command has deleted it.
            } catch (IOException e) {
                throw DataFolder.refused(
                        root, "cannot delete volume '%s'".formatted(folder.getFileName()), e);
            }
        }

        /** Renames the volume; fails if another has the name. */
        public void rename(String name) throws IOException {
            checkName(name);
            DurableFiles.move(folder, root.resolve(name));
        }

        @Override
        public void close() {
            if (lock != null) {
                lock.close();
            }
        }
    }

    /**
     * Keeps VMs off a volume.
     *
     * @throws CommandException if a running VM uses it
     */
    public Held hold(VolumeInfo volume) {
        Path folder = root.resolve(volume.name());
        try {
            if (!Files.isRegularFile(folder.resolve(LOCK))) {
                // No VM has ever locked it, and a full disk may have no room for the file.
                return new Held(folder, null);
            }
            if (lockForRemoval(folder.resolve(LOCK)) instanceof LockFile lock) {
                return new Held(folder, lock);
            }
        } catch (NoSuchFileException e) {
            return new Held(folder, null); // another command has deleted it
        } catch (IOException e) {
            throw DataFolder.refused(root, "cannot lock volume '%s'".formatted(volume.name()), e);
        }
        throw inUse(volume.name());
    }

    /** Returns the error for a volume that cannot be held. */
    public static CommandException inUse(String name) {
        return new CommandException(
                ErrorCode.CONFLICT,
                "volume '%s' is in use by a running VM; stop that VM first ('queztl ps' and 'queztl pool ls' list them)."
                        .formatted(name));
    }

    /**
     * Enlarges the image file of a local disk volume.
     *
     * @throws CommandException if a running VM uses it
     */
    public VolumeInfo resize(String name, long bytes) {
        VolumeInfo.Disk disk = get(name).requireDisk();
        try (DiskImage image =
                Images.open(Path.of(disk.location()), ImageFormat.RAW, ImageOptions.WRITABLE)) {
            // Checked under the image's lock: another command may have enlarged it meanwhile.
            new VolumeInfo.Disk(disk.location(), image.size()).checkGrowth(name, bytes);
            image.resize(bytes);
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot resize volume '%s': %s.".formatted(name, Reasons.withFile(e)),
                    e);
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
                                            ? Reasons.of(io)
                                            : e.getMessage());
            return Files.exists(folder, LinkOption.NOFOLLOW_LINKS)
                    ? new VolumeInfo(name, folder(name), Instant.EPOCH, Map.of(), damage)
                    : null;
        }
    }

    private @Nullable VolumeInfo read(String name, Path folder)
            throws IOException, Json.SyntaxException {
        Path file = folder.resolve(METADATA);
        VolumeFile metadata = VolumeFile.read(file);
        Instant created = metadata.created();
        if (Files.isDirectory(folder(name))) {
            return described(name, metadata);
        }
        Object missing =
                boundFolder(folder(name)) instanceof Path bound
                        ? "its folder " + bound
                        : VolumePaths.DATA;
        return Files.exists(file)
                ? new VolumeInfo(
                        name,
                        folder(name),
                        created,
                        Map.of(),
                        missing + " is missing",
                        null,
                        Files.isSymbolicLink(folder(name)),
                        null)
                : null;
    }

    private VolumeInfo described(String name, VolumeFile metadata) {
        VolumeInfo.Disk disk = null;
        String damage = null;
        if (VolumeFile.LOCAL.equals(metadata.disk())) {
            File image = folder(name).resolve(VolumePaths.DISK).toFile();
            disk = new VolumeInfo.Disk(image.toString(), image.length());
            damage =
                    image.isFile() && disk.bytes() > 0
                            ? null
                            : VolumePaths.DISK + " is missing or empty";
        } else if (metadata.disk() instanceof String location) {
            disk = new VolumeInfo.Disk(location, metadata.bytes());
        }
        return new VolumeInfo(
                name,
                folder(name),
                metadata.created(),
                metadata.labels(),
                damage,
                disk,
                Files.isSymbolicLink(folder(name)),
                null);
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
        try (Held held = hold(volume)) {
            held.remove();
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
