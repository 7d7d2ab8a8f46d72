package io.queztl.guests.oci;

import java.io.IOException;
import java.util.List;
import java.util.stream.Stream;

/**
 * An image as registries and archives hold it.
 *
 * @param layers lowest first
 */
public record ImageBlobs(Blob manifest, Blob config, List<Blob> layers) {
    /** Copies the list. */
    public ImageBlobs {
        layers = List.copyOf(layers);
    }

    /** Returns the media type of the manifest. */
    public String mediaType() throws IOException {
        return ManifestFormat.typeOf(manifest.document());
    }

    /** Returns the layers, the configuration and the manifest. */
    public List<Blob> all() {
        return Stream.concat(layers.stream(), Stream.of(config, manifest)).toList();
    }
}
