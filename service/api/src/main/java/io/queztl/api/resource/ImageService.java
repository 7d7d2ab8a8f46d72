package io.queztl.api.resource;

import io.queztl.api.spec.ImageReference;
import io.queztl.base.CommandException;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The images of a node: OCI images, and the Debian image that the node builds itself. Each {@code
 * progress} receives lines for the user. Failures are {@link CommandException}s.
 */
public interface ImageService {
    /** The name of the locally built Debian image. Every other name is an OCI reference. */
    String DEBIAN = "debian";

    /**
     * The locally built Debian image.
     *
     * @param release its kernel's release, as {@code uname -r} prints it
     * @param bytes the total size of its files
     */
    record Debian(String release, long bytes) {}

    /** All OCI images, sorted by name; damaged ones come last. */
    List<ImageSummary> list();

    /** Pulls the current version of an image from its registry. */
    ImageSummary pull(ImageReference image, Consumer<String> progress);

    /**
     * Pushes a stored image to the registry in its name.
     *
     * @return the digest of its manifest in that registry
     */
    String push(ImageReference image, Consumer<String> progress);

    /** Gives a stored image an additional name. An image that had this name loses it. */
    void tag(ImageReference image, ImageReference name);

    /**
     * Removes a name, and the image's disk if it has no other name.
     *
     * @return false if there is no such image
     */
    boolean remove(ImageReference image);

    /** Returns the Debian image, or null if it has not been built. */
    @Nullable Debian debian();

    /** Builds the Debian image from the current packages, replacing an existing one. */
    Debian buildDebian(Consumer<String> progress);

    /** Removes the Debian image; returns false if it has not been built. */
    boolean removeDebian();
}
