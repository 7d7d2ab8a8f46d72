package io.queztl.cli.common;

import io.queztl.base.process.ShutdownHook;
import io.queztl.images.disk.Images;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.UUID;

/** New files that take long to write: one that is not whole must not look like it. */
public final class WholeFile {
    private WholeFile() {}

    /** Writes a file. */
    @FunctionalInterface
    public interface Work {
        /** Makes one of this name, which nobody knows yet. */
        void write(Path part) throws IOException;
    }

    /**
     * Makes a file, or none if this process is ended meanwhile.
     *
     * @throws FileAlreadyExistsException if it is there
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
            System.err.println("queztl: " + part + " is left over and cannot be deleted.");
        }
    }
}
