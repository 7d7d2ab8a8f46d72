package io.queztl.linux;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileAttribute;
import org.jspecify.annotations.Nullable;

/**
 * Changes to files and folders that survive a power cut. When a method returns, its change is on
 * the disk; if the host fails earlier, the old state or the new one is there, never a mixture.
 *
 * <p>A store writes a file with {@link #write}. It makes an entry of several files in a work folder
 * and then calls {@link #publish}, so that the data is on the disk before a name refers to it.
 *
 * <p>Syncing a file opens and closes it, which ends this process's POSIX record locks on that file.
 */
public final class DurableFiles {
    /** How the temporary files of {@link #write} begin; only a crash leaves one behind. */
    public static final String PART = ".part";

    private static final int EINVAL = 22;
    private static final int EOPNOTSUPP = 95;

    /**
     * A folder that this thread will {@link #publish} or delete, so that nothing in it needs a
     * sync.
     */
    private static final ThreadLocal<@Nullable Path> DRAFT = new ThreadLocal<>();

    private DurableFiles() {}

    /** Ends {@link #draft}. */
    public interface Draft extends AutoCloseable {
        @Override
        void close();
    }

    /**
     * Omits this thread's syncs within a folder until the result is closed; {@link #publish} then
     * syncs each file once.
     */
    public static Draft draft(Path folder) {
        Path outer = DRAFT.get();
        if (outer == null || !folder.startsWith(outer)) {
            DRAFT.set(folder);
        }
        return () -> DRAFT.set(outer);
    }

    /** Creates or replaces a file with UTF-8 text. Only its owner can read it. */
    public static void write(Path file, String text) throws IOException {
        write(file, text.getBytes(StandardCharsets.UTF_8));
    }

    /** Creates or replaces a file. Only its owner can read it. */
    public static void write(Path file, byte[] content) throws IOException {
        replace(file, content, true);
    }

    /** Replaces a file atomically but does not sync it: for state that a reboot makes obsolete. */
    public static void writeUnsynced(Path file, String text) throws IOException {
        replace(file, text.getBytes(StandardCharsets.UTF_8), false);
    }

    private static void replace(Path file, byte[] content, boolean durable) throws IOException {
        Path part = Files.createTempFile(parent(file), PART, "");
        try {
            fill(part, content, durable);
            Files.move(part, file, StandardCopyOption.ATOMIC_MOVE);
        } finally {
            Files.deleteIfExists(part);
        }
        if (durable) {
            syncFolder(parent(file));
        }
    }

    /**
     * Creates a file unless it exists. Only its owner can read it.
     *
     * @return false if the name was taken; that file is unchanged
     */
    public static boolean create(Path file, byte[] content) throws IOException {
        Path part = Files.createTempFile(parent(file), PART, "");
        try {
            fill(part, content, true);
            link(part, file);
        } catch (FileAlreadyExistsException e) {
            return false;
        } finally {
            Files.deleteIfExists(part);
        }
        syncFolder(parent(file));
        return true;
    }

    private static void link(Path part, Path file) throws IOException {
        try {
            Files.createLink(file, part);
        } catch (FileAlreadyExistsException e) {
            throw e;
        } catch (UnsupportedOperationException | IOException e) {
            Files.move(part, file); // FAT has no hard links
        }
    }

    private static void fill(Path part, byte[] content, boolean durable) throws IOException {
        try (OutputStream out = Files.newOutputStream(part)) {
            out.write(content);
        }
        if (durable) {
            sync(part);
        }
    }

    /** Creates a folder and its missing parents, like {@link Files#createDirectories}. */
    public static Path createFolders(Path folder, FileAttribute<?>... attributes)
            throws IOException {
        Path existing = folder.toAbsolutePath();
        while (!Files.isDirectory(existing) && existing.getParent() != null) {
            existing = parent(existing);
        }
        Files.createDirectories(folder, attributes);
        for (Path made = folder.toAbsolutePath(); !made.equals(existing); made = parent(made)) {
            syncFolder(parent(made));
        }
        return folder;
    }

    /**
     * Syncs a finished file or tree, then gives it its name on the same file system.
     *
     * @throws FileAlreadyExistsException if the name is taken
     */
    public static void publish(Path part, Path target) throws IOException {
        syncTree(part);
        move(part, target);
    }

    /** Syncs a finished file, then renames it over the file that has the name, if there is one. */
    public static void publishOver(Path part, Path target) throws IOException {
        syncTree(part);
        Files.move(part, target, StandardCopyOption.ATOMIC_MOVE);
        syncFolder(parent(target));
    }

    /**
     * Renames a file or folder whose content is on the disk already, on the same file system.
     *
     * @throws FileAlreadyExistsException if the name is taken
     */
    public static void move(Path source, Path target) throws IOException {
        Files.move(source, target);
        syncFolder(parent(target));
        if (!parent(source).equals(parent(target))) {
            syncFolder(parent(source));
        }
    }

    /** Deletes a file, a link or an empty folder; false if there was none. */
    public static boolean delete(Path file) throws IOException {
        boolean deleted = Files.deleteIfExists(file);
        if (deleted) {
            syncFolder(parent(file));
        }
        return deleted;
    }

    /** Syncs a file, or a folder and everything in it. Symbolic links are not followed. */
    public static void syncTree(Path top) throws IOException {
        BasicFileAttributes kind =
                Files.readAttributes(top, BasicFileAttributes.class, LinkOption.NOFOLLOW_LINKS);
        if (kind.isRegularFile()) {
            sync(top);
        } else if (kind.isDirectory()) {
            try (DirectoryStream<Path> entries = Files.newDirectoryStream(top)) {
                for (Path entry : entries) {
                    syncTree(entry);
                }
            }
            syncFolder(top);
        }
    }

    /** Syncs the content of a file, but not its name. */
    public static void sync(Path file) throws IOException {
        if (DRAFT.get() instanceof Path draft && file.normalize().startsWith(draft)) {
            return;
        }
        // A pending interrupt would close the channel, and a thread that is ending has state to
        // save.
        boolean interrupted = Thread.interrupted();
        try (FileChannel channel = FileChannel.open(file, StandardOpenOption.READ)) {
            channel.force(true);
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    /** Syncs the names in a folder, where the file system can do that. */
    public static void syncFolder(Path folder) throws IOException {
        try {
            sync(folder);
        } catch (AccessDeniedException e) {
            // A folder that may be written but not read cannot be opened for a sync.
        } catch (IOException e) {
            if (!isUnsupported(folder)) {
                throw e;
            }
        }
    }

    /** Some network file systems cannot sync folders. Java hides the error number, so ask again. */
    private static boolean isUnsupported(Path folder) {
        if (!HostFile.available()) {
            return true;
        }
        try (HostFile entries = HostFile.open(folder.toString(), true)) {
            entries.sync();
            return false;
        } catch (LinuxException e) {
            return e.errno() == EINVAL || e.errno() == EOPNOTSUPP;
        }
    }

    private static Path parent(Path file) {
        Path absolute = file.toAbsolutePath();
        Path parent = absolute.getParent();
        return parent == null ? absolute : parent;
    }
}
