package io.queztl.guests.registry;

import java.io.IOException;

/** The documents of images in a registry or an archive, checked against their digests. */
public interface ImageSource {
    /**
     * Returns a manifest or an index.
     *
     * @param version a tag or a digest
     */
    byte[] manifest(String version) throws IOException;

    /** Returns a small blob. */
    byte[] blob(String digest) throws IOException;
}
