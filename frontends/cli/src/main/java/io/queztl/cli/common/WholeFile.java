package io.queztl.cli.common;

import io.queztl.base.process.ShutdownHook;
import io.queztl.images.disk.Images;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.UUID;

/** Creates a large file under a temporary name, so that a partial file never looks complete. */
public final class WholeFile {
    private WholeFile() {}

    /** Writes a file. */
    @FunctionalInterface
    public interface Work {
        /** Creates the file at a temporary path. */
        void write(Path part) throws IOException;
    }

    /**
     * Creates a file; nothing is left behind if the process is interrupted.
     *
     * @throws FileAlreadyExistsException if it exists
     */
    public static void write(Path file, Work work) throws IOException {
        if (Files.exists(file, LinkOption.NOFOLLOW_LINKS)) {
            throw new FileAlreadyExistsException(file.toString());
        }
        Path part = file.resolveSibling(".queztl-" + UUID.randomUUID() + ".part");
        try (ShutdownHook _ = ShutdownHook.add("queztl-part-end", () -> delete(part))) {
            work.write(part);
            Images.place(part, file);
        } finally {
            delete(part);
        }
    }

    private static void delete(Path part) {
        try {
            Files.deleteIfExists(part);
        } catch (IOException e) {
            System.err.println("queztl: cannot delete the temporary file " + part + ".");
        }
    }
}
