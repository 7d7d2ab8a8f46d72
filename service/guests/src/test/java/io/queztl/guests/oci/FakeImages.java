package io.queztl.guests.oci;

import io.queztl.api.spec.Digest;
import io.queztl.api.spec.ImageReference;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.zip.GZIPOutputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;

/** Makes images and puts them into a {@link FakeRegistry}, as {@code app:1}. */
public record FakeImages(FakeRegistry registry) {
    public static final String GZIP = "application/vnd.oci.image.layer.v1.tar+gzip";

    /** An archive with one file. */
    public static byte[] tar(String name, String content) throws IOException {
        return tar(name, content, Map.of());
    }

    /** The same with extended attributes. */
    static byte[] tar(String name, String content, Map<String, byte[]> attributes)
            throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (TarArchiveOutputStream tar = new TarArchiveOutputStream(bytes)) {
            byte[] data = content.getBytes(StandardCharsets.UTF_8);
            TarArchiveEntry entry = new TarArchiveEntry(name, true);
            entry.setSize(data.length);
            entry.setModTime(0); // With the present time, equal content could get two digests.
            TarAttributes.write(attributes, tar);
            tar.putArchiveEntry(entry);
            tar.write(data);
            tar.closeArchiveEntry();
        }
        return bytes.toByteArray();
    }

    static byte[] gzip(byte[] bytes) throws IOException {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        try (OutputStream gzip = new GZIPOutputStream(out)) {
            gzip.write(bytes);
        }
        return out.toByteArray();
    }

    public ImageReference name() {
        return ImageReference.parse(registry.host() + "/app:1");
    }

    String blob(byte[] bytes) {
        String digest = Digest.of(bytes);
        registry.bodies.put("app/blobs/" + digest, bytes);
        return digest;
    }

    String blob(String text) {
        return blob(text.getBytes(StandardCharsets.UTF_8));
    }

    /** Puts an image of these layers there; the digest of its manifest. */
    public String publish(String user, String type, byte[]... layers) throws IOException {
        List<String> sums = new ArrayList<>();
        List<String> descriptors = new ArrayList<>();
        for (byte[] layer : layers) {
            sums.add("\"" + Digest.of(layer) + "\"");
            byte[] packed = type.endsWith("gzip") ? gzip(layer) : layer;
            descriptors.add(descriptor(type, packed));
        }
        String config =
                """
                {"os":"linux","architecture":"amd64","config":{"Cmd":["/bin/x","y"],"User":"%s"},
                "rootfs":{"diff_ids":[%s]}}\
                """
                        .formatted(user, String.join(",", sums));
        return manifest(
                """
                {"config":{"digest":"%s"},"layers":[%s]}\
                """
                        .formatted(blob(config), String.join(",", descriptors)));
    }

    /** Puts a blob there; what a manifest says about it. */
    String descriptor(String type, byte[] bytes) {
        return "{\"mediaType\":\"%s\",\"digest\":\"%s\",\"size\":%d}"
                .formatted(type, blob(bytes), bytes.length);
    }

    /** Puts a manifest or an index there, by name and by digest; the digest. */
    String manifest(String text) {
        byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
        registry.bodies.put("app/manifests/1", bytes);
        registry.bodies.put("app/manifests/" + Digest.of(bytes), bytes);
        return Digest.of(bytes);
    }
}
