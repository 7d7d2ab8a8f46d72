package io.queztl.guests.oci;

import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The history in an image's configuration. It must have exactly one entry without {@code
 * empty_layer} for each layer (OCI image specification, "Image Configuration").
 */
public final class ImageHistory {
    private static final String EMPTY = "empty_layer";

    private final JsonObject config;
    private final List<Map<String, @Nullable Object>> inherited = new ArrayList<>();
    private final List<Map<String, @Nullable Object>> own = new ArrayList<>();

    /**
     * @param count how many entries at the beginning of the history are those of a base image
     * @param layers how many layers that has
     */
    ImageHistory(JsonObject config, int count, int layers) {
        this.config = config;
        for (JsonObject each : config.objects("history")) {
            (inherited.size() < count ? inherited : own).add(new LinkedHashMap<>(each.members()));
        }
        fit(inherited, layers);
    }

    /** Returns the entries of an image that has so many layers; the list may be changed. */
    public static List<Map<String, @Nullable Object>> of(JsonObject config, int layers) {
        return new ImageHistory(config, Integer.MAX_VALUE, layers).inherited;
    }

    private static List<Map<String, @Nullable Object>> withFiles(
            List<Map<String, @Nullable Object>> entries) {
        return entries.stream()
                .filter(each -> !(each.get(EMPTY) instanceof Boolean empty && empty))
                .toList();
    }

    /**
     * Makes entries describe a number of layers: the first layer takes the surplus steps, and
     * missing steps are added.
     */
    private static void fit(List<Map<String, @Nullable Object>> entries, int layers) {
        List<Map<String, @Nullable Object>> steps = withFiles(entries);
        int surplus = steps.size() - layers;
        for (int i = 0; i < surplus; i++) {
            steps.get(i).put(EMPTY, true);
        }
        if (surplus > 0 && layers > 0) {
            steps.get(surplus)
                    .putIfAbsent("comment", "the files of %d steps".formatted(surplus + 1));
        }
        for (int i = surplus; i < 0; i++) {
            Map<String, @Nullable Object> unknown = new LinkedHashMap<>();
            unknown.put("created", Instant.EPOCH.toString()); // some tools need a time
            entries.addFirst(unknown);
        }
    }

    /** Whether a step after those of the base may have changed files. */
    boolean changesFiles() {
        return !withFiles(own).isEmpty();
    }

    /** Returns the configuration of an image that has the base's layers, and at most one more. */
    byte[] configuration(List<Layer> layers) {
        fit(own, layers.size() - withFiles(inherited).size());
        Map<String, Object> files = new LinkedHashMap<>(); // ordered, for reproducible output
        files.put("type", "layers");
        files.put("diff_ids", layers.stream().map(Layer::diffId).toList());
        List<Object> history = new ArrayList<>(inherited);
        history.addAll(own);
        Map<String, @Nullable Object> document = new LinkedHashMap<>(config.members());
        document.put("os", "linux");
        document.put("architecture", "amd64");
        document.put("history", history);
        document.put("rootfs", files);
        return Json.write(document).getBytes(StandardCharsets.UTF_8);
    }
}
