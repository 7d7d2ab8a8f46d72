package io.queztl.docker.build;

import io.queztl.api.spec.Digest;
import io.queztl.base.json.JsonObject;
import io.queztl.guests.oci.Layer;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A step as images and exported caches list it ({@code docs/formats/build-cache.md}). It is valid
 * only on the layers that it ran on, since a step that runs again may write other files.
 *
 * @param key covers the stage's base, its instructions up to here, and all files that they read
 * @param plan the same, but with the instructions of other stages in place of their files; so it is
 *     known before those are built
 * @param below the {@link #chain} of the layers that it ran on
 * @param layer null if it has changed no file
 */
public record CachedStep(
        String key, String plan, String below, Instant created, @Nullable Layer layer) {
    /** The member of a configuration that has the list. */
    static final String MEMBER = "io.queztl.steps.v1";

    private static final Pattern KEY = Pattern.compile("[0-9a-f]{64}");

    /** The SHA-256 of some texts, in hexadecimal digits. */
    static String digest(String... parts) {
        byte[] text = String.join("\n", parts).getBytes(StandardCharsets.UTF_8);
        return Digest.of(text).substring("sha256:".length());
    }

    /** Identifies the files of a list of layers. */
    static String chain(List<Layer> layers) {
        return digest(layers.stream().map(Layer::diffId).toArray(String[]::new));
    }

    /** The members {@code rootfs} and {@link #MEMBER} of a configuration. */
    static Map<String, Object> members(List<CachedStep> steps, List<Layer> layers) {
        Map<String, Object> files = new LinkedHashMap<>();
        files.put("type", "layers");
        files.put("diff_ids", layers.stream().map(Layer::diffId).toList());
        Map<String, Object> members = new LinkedHashMap<>();
        members.put("rootfs", files);
        members.put(MEMBER, steps.stream().map(CachedStep::entry).toList());
        return members;
    }

    private Map<String, Object> entry() {
        Map<String, Object> entry = new LinkedHashMap<>();
        entry.put("key", key);
        if (!plan.equals(key)) {
            entry.put("plan", plan);
        }
        entry.put("below", below);
        entry.put("created", created.toString());
        if (layer != null) {
            entry.put("layer", layer.diffId());
        }
        return entry;
    }

    /** Reads the list of a configuration, whose manifest has these layers. */
    static List<CachedStep> read(JsonObject config, List<Layer> layers) throws IOException {
        Map<String, Layer> byId = new HashMap<>();
        layers.forEach(layer -> byId.put(layer.diffId(), layer));
        List<CachedStep> steps = new ArrayList<>();
        for (JsonObject each : config.objects(MEMBER)) {
            String key = each.text("key");
            String plan = each.isSet("plan") ? each.text("plan") : key;
            Layer layer = byId.get(each.text("layer"));
            if (!Stream.of(key, plan, each.text("below")).allMatch(KEY.asMatchPredicate())
                    || (layer == null && each.isSet("layer"))) {
                throw new IOException("its list of steps is invalid");
            }
            try {
                Instant created = Instant.parse(each.text("created"));
                steps.add(new CachedStep(key, plan, each.text("below"), created, layer));
            } catch (DateTimeParseException e) {
                throw new IOException("a step of it has an invalid time", e);
            }
        }
        return steps;
    }

    /** The same step with another layer, or on other layers. */
    CachedStep with(String chain, @Nullable Layer other) {
        return new CachedStep(key, plan, chain, created, other);
    }
}
