package io.queztl.docker.image;

import java.io.IOException;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Which images containers use. */
public interface ImageUse {
    /** The id of one container for each image in use, by the image's id. */
    Map<String, String> containersByImage() throws IOException;

    /** The ids of the images that no prune may delete; null if a damaged VM may need any. */
    @Nullable Set<String> neededImages() throws IOException;
}
