package io.queztl.docker.build;

import io.queztl.guests.registry.ImageSource;
import java.io.IOException;
import java.nio.file.Path;

/** An image or a cache whose layers are fetched one by one. */
public interface LayerSource extends ImageSource {
    /** Writes a blob of at most this size to a file, and checks its digest. */
    void download(String digest, long size, Path target) throws IOException;
}
