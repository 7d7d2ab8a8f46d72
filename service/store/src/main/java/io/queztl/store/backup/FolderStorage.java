package io.queztl.store.backup;

import io.queztl.base.files.DataFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.WorkFolder;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Log;
import io.queztl.linux.Reasons;
import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Backups in a folder, which may be on a network file system with locks. */
final class FolderStorage implements Storage {
    /** Tells a place from a mount point without its file system. */
    private static final String MARK = "queztl-backups";

    private static final String WORK = ".queztl-new-";

    /** A reader's work folder has this, the backup's name and a dot before its number. */
    private static final String READ = ".queztl-read-";

    private final Path folder;
    private final List<Path> reading = new ArrayList<>();
    private @Nullable Path work;

    FolderStorage(Path folder) throws IOException {
        requireMark(folder);
        this.folder = folder.toRealPath(); // this process knows its locks by their paths
    }

    static void create(Path folder) throws IOException {
        if (Files.isRegularFile(folder)) {
            throw new IOException("it is a file; name a folder");
        }
        DurableFiles.write(DataFolder.createPrivate(folder).resolve(MARK), "");
    }

    private static void requireMark(Path folder) throws IOException {
        if (!Files.exists(folder.resolve(MARK))) {
            throw missing();
        }
    }

    private static MissingPlaceException missing() {
        return new MissingPlaceException(
                "it is not a folder of backups; check the path, and that it is mounted on this node");
    }

    private List<String> names() throws IOException {
        List<String> names = new ArrayList<>();
        try (DirectoryStream<Path> files = Files.newDirectoryStream(folder)) {
            files.forEach(file -> names.add(String.valueOf(file.getFileName())));
        } catch (DirectoryIteratorException e) {
            throw new IOException(Reasons.of(Objects.requireNonNull(e.getCause())), e);
        }
        if (!names.contains(MARK)) {
            throw missing();
        }
        return names;
    }

    @Override
    public Listing list() throws IOException {
        Map<String, Long> sizes = new TreeMap<>();
        for (String name : names()) {
            long size = UNKNOWN_SIZE;
            try {
                size = name.endsWith(Repository.PACK) ? Files.size(folder.resolve(name)) : size;
            } catch (NoSuchFileException e) {
                continue; // it has just been deleted
            } catch (IOException e) {
                Log.debug(FolderStorage.class, "the size of a pack", e); // its readers will fail
            }
            sizes.put(name, size);
        }
        return new Listing(sizes, List.of());
    }

    @Override
    public Path fetch(String name) {
        return folder.resolve(name);
    }

    @Override
    public Path draft(String name) throws IOException {
        if (work == null) {
            requireMark(folder);
            work = WorkFolder.make(folder, WORK);
        }
        return work.resolve(name);
    }

    @Override
    public void publish(String name) throws IOException {
        Path file = draft(name);
        try {
            Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
        } catch (FileSystemException e) {
            Log.warn(
                    FolderStorage.class,
                    "cannot restrict the permissions of the backups in " + folder,
                    e,
                    "other users may be able to read them; restrict the mount's" + " permissions");
        }
        DurableFiles.publish(file, folder.resolve(name));
    }

    @Override
    public void delete(Collection<String> names) throws IOException {
        for (String name : names) {
            Files.deleteIfExists(folder.resolve(name));
        }
        DurableFiles.syncFolder(folder);
    }

    @Override
    public void reclaim() {}

    @Override
    public boolean hasNoOtherWriter() throws IOException {
        WorkFolder.clean(folder, WORK);
        return names().stream().noneMatch(name -> name.startsWith(WORK));
    }

    @Override
    public void markRead(String backup) throws IOException {
        reading.add(WorkFolder.make(folder, READ + backup + "."));
    }

    @Override
    public Set<String> beingRead() throws IOException {
        if (readers().isEmpty()) {
            return Set.of(); // without a lock, which a read-only place would refuse
        }
        WorkFolder.clean(folder, READ);
        return readers();
    }

    private Set<String> readers() throws IOException {
        return names().stream()
                .filter(name -> name.startsWith(READ))
                .map(name -> name.substring(READ.length()).replaceFirst("\\.\\d+(\\.lock)?$", ""))
                .collect(Collectors.toSet());
    }

    @Override
    public void forgetReaders(String backup) throws IOException {
        WorkFolder.clean(folder, READ);
    }

    @Override
    public void close() {
        reading.forEach(FileTrees::deleteQuietly);
        if (work != null) {
            FileTrees.deleteQuietly(work);
        }
    }
}
