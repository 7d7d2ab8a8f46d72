package io.queztl.docker.event;

import io.queztl.docker.http.Filters;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * An event as Docker describes it.
 *
 * @param type {@code container}, {@code image}, {@code network}, {@code volume} or {@code daemon}
 * @param action a word, for some events with a colon and details
 * @param attributes the object's name and labels, among others
 */
public record EngineEvent(
        Instant time, String type, String action, String id, Map<String, String> attributes) {
    /** Whether a client has asked for this event. */
    public boolean matches(Filters filters) {
        String name = attributes.getOrDefault("name", id);
        String image = type.equals("image") ? name : attributes.getOrDefault("image", "");
        for (String kind : List.of("container", "network", "volume")) {
            if (!filters.any(
                    kind,
                    word -> type.equals(kind) && (word.equals(name) || id.startsWith(word)))) {
                return false;
            }
        }
        return filters.any("type", type::equals)
                && filters.any("scope", "local"::equals)
                && filters.any(
                        "event", word -> action.equals(word) || action.startsWith(word + ":"))
                && filters.any(
                        "image", List.of(id, image, image.replaceFirst(":[^:/]*$", ""))::contains)
                && filters.labels(attributes);
    }

    /** Returns the members of its JSON object. */
    public Map<String, Object> members() {
        Map<String, Object> members = new LinkedHashMap<>();
        if (type.matches("container|image")) {
            members.put("status", action);
            members.put("id", id);
        }
        if (type.equals("container")) {
            members.put("from", attributes.getOrDefault("image", ""));
        }
        members.put("Type", type);
        members.put("Action", action);
        members.put("Actor", Map.of("ID", id, "Attributes", attributes));
        members.put("scope", "local");
        members.put("time", time.getEpochSecond());
        members.put("timeNano", TimeUnit.SECONDS.toNanos(time.getEpochSecond()) + time.getNano());
        return members;
    }
}
