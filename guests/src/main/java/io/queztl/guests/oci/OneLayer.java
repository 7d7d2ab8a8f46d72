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

/** Exports an image. The store has one disk per image, so all its files become a single layer. */
public final class OneLayer {
    private OneLayer() {}

    /**
     * Writes the layer reproducibly.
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
     * Returns the image's configuration, rewritten for its single layer.
     *
     * @param layer the layer's digest
     */
    public static byte[] config(ImageStore.Image image, String layer) throws IOException {
        JsonDocument old =
                JsonDocument.parse(Files.readAllBytes(image.disk().resolveSibling("config.json")));
        Map<String, @Nullable Object> document = new LinkedHashMap<>();
        old.names().forEach(name -> document.put(name, old.get(name).value()));
        document.put("os", "linux");
        document.put("architecture", "amd64");
        Map<String, Object> files = new LinkedHashMap<>(); // ordered, for reproducible output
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
            // The history must have exactly one non-empty entry per layer.
            Object _ = history.getLast().remove("empty_layer");
            document.put("history", history);
        }
        return Json.write(document).getBytes(StandardCharsets.UTF_8);
    }
}
