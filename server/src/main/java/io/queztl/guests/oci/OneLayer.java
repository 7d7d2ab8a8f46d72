package io.queztl.guests.oci;

import io.queztl.api.spec.Digest;
import io.queztl.api.spec.JsonDocument;
import io.queztl.base.json.Json;
import io.queztl.images.disk.ImageFormat;
import io.queztl.vmm.config.DiskConfig;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.jspecify.annotations.Nullable;

/** An image as others take it: the store has one disk for each, so all its files are one layer. */
public final class OneLayer {
    private OneLayer() {}

    /**
     * Writes the layer, the same bytes each time.
     *
     * @param out is closed
     * @return the layer's digest
     */
    public static String pack(ImageStore.Image image, OutputStream out) throws IOException {
        String disk = image.disk().toString();
        MessageDigest sum = Digest.start();
        try (TarArchiveOutputStream tar = DiskFolder.archive(new DigestOutputStream(out, sum));
                DiskFolder files =
                        DiskFolder.open(
                                new DiskConfig(
                                        disk, ImageFormat.RAW, true, "", false, false, false))) {
            boolean _ = files.copy("/", "", tar, entry -> {});
        }
        return Digest.end(sum);
    }

    /**
     * What the image says of itself, with the one layer that it has now.
     *
     * @param layer digest of that
     */
    public static byte[] config(ImageStore.Image image, String layer) throws IOException {
        JsonDocument old =
                JsonDocument.parse(Files.readAllBytes(image.disk().resolveSibling("config.json")));
        Map<String, @Nullable Object> document = new LinkedHashMap<>();
        old.names().forEach(name -> document.put(name, old.get(name).value()));
        document.put("os", "linux");
        document.put("architecture", "amd64");
        Map<String, Object> files = new LinkedHashMap<>(); // the same bytes each time
        files.put("type", "layers");
        files.put("diff_ids", List.of(layer));
        document.put("rootfs", files);
        List<Map<String, @Nullable Object>> history = new ArrayList<>();
        for (JsonDocument each : old.get("history").items()) {
            Map<String, @Nullable Object> line = new LinkedHashMap<>();
            each.names().forEach(name -> line.put(name, each.get(name).value()));
            line.put("empty_layer", true);
            history.add(line);
        }
        if (!history.isEmpty()) {
            // All lines that have a layer must be as many as there are.
            Object _ = history.getLast().remove("empty_layer");
            document.put("history", history);
        }
        return Json.write(document).getBytes(StandardCharsets.UTF_8);
    }
}
