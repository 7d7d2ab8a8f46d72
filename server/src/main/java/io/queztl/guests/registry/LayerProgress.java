package io.queztl.guests.registry;

/** Hears how far the layers of an image are on their way from a registry, or to one. */
@FunctionalInterface
public interface LayerProgress {
    /** For who does not want to know. */
    LayerProgress NOBODY = (digest, status, done, size) -> {};

    /**
     * Something has happened to a layer.
     *
     * @param digest of the layer
     * @param status as Docker says it, such as {@code Pushing}
     * @param done how many bytes of {@code size}; both are 0 where that makes no sense
     */
    void layer(String digest, String status, long done, long size);
}
