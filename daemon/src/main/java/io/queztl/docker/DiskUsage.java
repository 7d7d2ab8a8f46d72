package io.queztl.docker;

import io.queztl.docker.container.Container;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.image.StoredImages;
import io.queztl.guests.oci.RootDisk;
import java.io.IOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The bytes that containers and volumes take on the host. */
public final class DiskUsage {
    private DiskUsage() {}

    /** The size of the overlay that holds what a container has written. */
    public static long written(Container container) throws IOException {
        Path folder = container.vm().folder();
        return RootDisk.hasDisk(folder) ? of(Path.of(RootDisk.existing(folder).location())) : 0;
    }

    /** Sets {@code SizeRw} and {@code SizeRootFs} in the description of a container. */
    public static void addTo(
            Map<String, @Nullable Object> members, Container container, StoredImages images)
            throws DockerException, IOException {
        String id = StoredImages.idOf(container.vm().folder());
        StoredImages.Stored image = id.isEmpty() ? null : images.find(id);
        long written = written(container);
        members.put("SizeRw", written);
        members.put("SizeRootFs", written + (image == null ? 0 : image.image().bytes()));
    }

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
