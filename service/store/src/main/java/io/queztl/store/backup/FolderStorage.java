package io.queztl.store.backup;

import io.queztl.base.files.DataFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.WorkFolder;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Log;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Collection;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Backups in a folder, which may be on a network file system with locks. */
final class FolderStorage implements Storage {
    /** Tells a place from a mount point without its file system. */
    private static final String MARK = "queztl-backups";

    private static final String WORK = ".queztl-new-";

    private final Path folder;
    private @Nullable Path work;

    FolderStorage(Path folder, boolean create) throws IOException {
        if (!Files.exists(folder.resolve(MARK))) {
            if (!create) {
                throw new IOException(
                        "it is not a folder of backups; check the path, and that it is mounted on this node");
            }
            if (Files.isRegularFile(folder)) {
                throw new IOException("it is a file; name a folder");
            }
            DurableFiles.write(DataFolder.createPrivate(folder).resolve(MARK), "");
        }
        this.folder = folder.toRealPath(); // this process knows its locks by their paths
    }

    @Override
    public Map<String, Long> list() throws IOException {
        Map<String, Long> sizes = new TreeMap<>();
        try (DirectoryStream<Path> files = Files.newDirectoryStream(folder)) {
            files.forEach(
                    file -> sizes.put(String.valueOf(file.getFileName()), file.toFile().length()));
        }
        return sizes;
    }

    @Override
    public Path fetch(String name) {
        return folder.resolve(name);
    }

    @Override
    public Path draft(String name) throws IOException {
        if (work == null) {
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
        return list().keySet().stream().noneMatch(name -> name.startsWith(WORK));
    }

    @Override
    public void close() {
        if (work != null) {
            FileTrees.deleteQuietly(work);
        }
    }
}
