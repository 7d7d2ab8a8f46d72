package io.queztl.guests.oci;

/**
 * A layer of an image.
 *
 * @param blob its archive, which may be compressed
 * @param diffId the digest of the uncompressed archive; empty if the image does not state it
 * @param bytes the total size of its files
 */
public record Layer(Blob blob, String diffId, long bytes) {
    /** Returns the same layer with another blob. */
    Layer with(Blob other) {
        return new Layer(other, diffId, bytes);
    }
}
