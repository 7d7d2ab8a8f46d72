package io.queztl.guests.registry;

/** Receives the progress of each layer during a pull or push. */
@FunctionalInterface
public interface LayerProgress {
    /** Ignores all progress. */
    LayerProgress NONE = (digest, status, done, size) -> {};

    /**
     * Reports a layer's status.
     *
     * @param digest of the layer
     * @param status in Docker's wording, such as {@code Pushing}
     * @param done bytes transferred out of {@code size}; both are 0 where they do not apply
     */
    void layer(String digest, String status, long done, long size);
}
