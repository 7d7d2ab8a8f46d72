package io.queztl.docker.build;

import io.queztl.api.spec.ImageReference;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.image.StoredImages;
import io.queztl.guests.oci.BuildDisks;
import io.queztl.guests.registry.LayerProgress;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;

/** The images that a build names with {@code FROM} and {@code --from}. */
final class BaseImages {
    private final StoredImages images;
    private final BuildDisks disks;
    private final BuildOptions options;
    private final BuildClient client;
    private final BuildProgress progress;
    private final Map<String, BuildDisks.Disk> linked = new HashMap<>();

    BaseImages(
            StoredImages images,
            BuildDisks disks,
            BuildOptions options,
            BuildClient client,
            BuildProgress progress) {
        this.images = images;
        this.disks = disks;
        this.options = options;
        this.client = client;
        this.progress = progress;
    }

    /** An image of the store, pulled first if necessary. */
    StoredImages.Stored get(String word) throws DockerException, IOException {
        String name = options.images().getOrDefault(word, word);
        StoredImages.Stored existing = options.pull() ? null : images.find(name);
        if (existing != null) {
            return existing;
        }
        ImageReference reference = ImageReference.parse(name);
        images.store(this::remark).as(client.login(reference)).pull(reference, LayerProgress.NONE);
        return images.get(reference.toString());
    }

    /** Shows a retry or a warning of a pull. */
    private void remark(String line) {
        try {
            progress.output((line + "\n").getBytes(StandardCharsets.UTF_8), true);
        } catch (IOException e) {
            // The client has disconnected, which the build's next output reports.
        }
    }

    /** The disk of an image, which stays the same throughout the build. */
    BuildDisks.Disk disk(String word) throws DockerException, IOException {
        BuildDisks.Disk disk = linked.get(word);
        if (disk == null) {
            disk = disks.of(get(word).image());
            linked.put(word, disk);
        }
        return disk;
    }
}
