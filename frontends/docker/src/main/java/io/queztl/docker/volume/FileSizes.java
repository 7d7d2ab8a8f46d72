package io.queztl.docker.volume;

import java.io.IOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;

/** Measures files on the host. */
public final class FileSizes {
    private FileSizes() {}

    /**
     * The size of a file, or of the files below a folder that can be read; links are not followed.
     */
    public static long of(Path path) throws IOException {
        long[] bytes = {0};
        Files.walkFileTree(
                path,
                new SimpleFileVisitor<>() {
                    @Override
                    public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
                        bytes[0] += attributes.isRegularFile() ? attributes.size() : 0;
                        return FileVisitResult.CONTINUE;
                    }

                    @Override
                    public FileVisitResult visitFileFailed(Path file, IOException e) {
                        return FileVisitResult.CONTINUE; // a container may delete files meanwhile
                    }
                });
        return bytes[0];
    }
}
