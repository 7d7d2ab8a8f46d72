package io.queztl.base.files;

import io.queztl.linux.Log;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import org.jspecify.annotations.Nullable;

/** Operations on a folder with everything in it. */
public final class FileTrees {
    private static volatile boolean confined;

    private FileTrees() {}

    /** Notes that this process is confined, and leaves to others what it may not delete. */
    public static void expectRefusals() {
        confined = true;
    }

    /** Deletes a file, or a folder with its content. A failure leaves the rest, and is logged. */
    public static void deleteQuietly(Path folder) {
        try {
            Files.walkFileTree(
                    folder,
                    new SimpleFileVisitor<>() {
                        @Override
                        public FileVisitResult visitFile(Path file, BasicFileAttributes a)
                                throws IOException {
                            Files.deleteIfExists(file);
                            return FileVisitResult.CONTINUE;
                        }

                        @Override
                        public FileVisitResult visitFileFailed(Path file, IOException e)
                                throws IOException {
                            if (e instanceof NoSuchFileException) {
                                return FileVisitResult.CONTINUE;
                            }
                            throw e;
                        }

                        @Override
                        public FileVisitResult postVisitDirectory(
                                Path directory, @Nullable IOException e) throws IOException {
                            Files.deleteIfExists(directory);
                            return FileVisitResult.CONTINUE;
                        }
                    });
        } catch (IOException e) {
            reportLeftover(folder, e);
        }
        WorkFolder.ended(folder);
    }

    /** Warns that unused files stay in a folder, unless another process is at work there. */
    public static void reportLeftover(Path folder, IOException e) {
        if (!Files.exists(folder, LinkOption.NOFOLLOW_LINKS)) {
            return;
        }
        if (e instanceof NoSuchFileException
                || e instanceof DirectoryNotEmptyException
                || (confined && e instanceof AccessDeniedException)) {
            Log.debug(FileTrees.class, "a deletion", e);
        } else {
            Log.warn(
                    FileTrees.class,
                    "cannot delete unused files",
                    e,
                    "they take space until you delete them");
        }
    }

    /** Creates a folder and its missing parents that all users can read, whatever the umask is. */
    public static void createForAllUsers(Path folder) throws IOException {
        if (folder.getParent() instanceof Path parent && Files.notExists(parent)) {
            createForAllUsers(parent);
        }
        try {
            Files.createDirectory(folder);
        } catch (FileAlreadyExistsException e) {
            if (Files.isDirectory(folder)) {
                return;
            }
            throw e;
        }
        // A set-group-ID bit that it has inherited stays.
        int mode = (Integer) Files.getAttribute(folder, "unix:mode");
        if ((mode & 0755) != 0755) {
            Files.setAttribute(folder, "unix:mode", mode & 07777 | 0755);
        }
    }
}
