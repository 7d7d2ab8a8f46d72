package io.queztl.docker.buildx;

import io.queztl.docker.build.BuildJob;
import io.queztl.docker.build.OciDocument;
import io.queztl.guests.oci.Blob;
import io.queztl.guests.oci.ImagePush;
import io.queztl.guests.oci.ImageWork;
import io.queztl.guests.oci.Layer;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Where images and caches are exported to: a repository, a folder of the client, or an archive. */
interface Destination {
    /** Adds the blob of a layer, and returns the layer as manifests must describe it. */
    Layer layer(Layer layer) throws IOException;

    void config(OciDocument config) throws IOException;

    /**
     * Adds a manifest or an index.
     *
     * @param tagged whether a repository's tag is to refer to it
     */
    void manifest(OciDocument manifest, boolean tagged) throws IOException;

    /** Adds the layers, the configuration and the manifest of an image or a cache. */
    default OciDocument artifact(
            OciDocument config, List<Layer> layers, Map<String, String> annotations)
            throws IOException {
        List<Layer> sent = new ArrayList<>();
        for (Layer each : layers) {
            sent.add(layer(each));
        }
        config(config);
        OciDocument manifest = OciDocument.manifest(config, sent, annotations);
        manifest(manifest, false);
        return manifest;
    }

    /** Takes blobs of any kind. */
    @FunctionalInterface
    interface Blobs {
        void add(Blob blob) throws IOException;
    }

    static Destination of(BuildJob job, Blobs blobs) {
        return new Destination() {
            @Override
            public Layer layer(Layer layer) throws IOException {
                ImageWork.Exported exported = job.work().export(layer);
                blobs.add(exported.blob());
                return exported.layer();
            }

            @Override
            public void config(OciDocument config) throws IOException {
                byte[] bytes = config.bytes();
                blobs.add(
                        new Blob(
                                config.digest(),
                                bytes.length,
                                Files.write(job.disks().newFile(), bytes)));
            }

            @Override
            public void manifest(OciDocument manifest, boolean tagged) throws IOException {
                config(manifest);
            }
        };
    }

    static Destination of(ImagePush.Transfer transfer) {
        return new Destination() {
            @Override
            public Layer layer(Layer layer) throws IOException {
                return transfer.send(layer);
            }

            @Override
            public void config(OciDocument config) throws IOException {
                transfer.send(config.bytes());
            }

            @Override
            public void manifest(OciDocument manifest, boolean tagged) throws IOException {
                ImagePush.Pushed _ =
                        transfer.manifest(manifest.mediaType(), manifest.bytes(), tagged);
            }
        };
    }
}
