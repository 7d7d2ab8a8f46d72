package io.queztl.docker.container;

import io.queztl.docker.http.DockerException;
import io.queztl.docker.image.StoredImages;
import io.queztl.docker.volume.FileSizes;
import io.queztl.guests.oci.RootDisk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The bytes that containers take on the host. */
public final class DiskUsage {
    private DiskUsage() {}

    /** The size of the overlay that holds a container's writes. */
    public static long written(Container container) throws IOException {
        Path folder = container.vm().folder();
        return RootDisk.hasDisk(folder)
                ? FileSizes.of(Path.of(RootDisk.existing(folder).location()))
                : 0;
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
}
