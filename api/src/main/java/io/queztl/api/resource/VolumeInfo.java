package io.queztl.api.resource;

import java.nio.file.Path;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A named volume.
 *
 * @param folder the host folder that guests mount
 * @param labels set by its creator; empty if it is damaged
 * @param damage what is damaged; null if nothing is
 */
public record VolumeInfo(
        String name,
        Path folder,
        Instant created,
        Map<String, String> labels,
        @Nullable String damage) {
    /** Copies the labels. */
    public VolumeInfo {
        labels = Map.copyOf(labels);
    }

    /** The JSON object that the command line and REST show. */
    public Map<String, Object> json() {
        Map<String, Object> members = new LinkedHashMap<>();
        members.put("name", name);
        members.put("folder", folder.toString());
        members.put("created", created.toString());
        members.put("labels", labels);
        if (damage != null) {
            members.put("damaged", damage);
        }
        return members;
    }
}
