package io.queztl.docker.image;

import java.io.IOException;
import java.util.Map;

/** Which images containers use. */
@FunctionalInterface
public interface ImageUse {
    /** The id of one container for each image in use, by the image's id. */
    Map<String, String> containersByImage() throws IOException;
}
