package io.queztl.docker.http;

import io.queztl.base.json.Json;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/**
 * What a client wants of a list. One that is not known is refused: some clients delete all that
 * they are told.
 */
public final class Filters {
    private final Map<String, List<String>> values = new LinkedHashMap<>();

    /**
     * Reads those of a request.
     *
     * @param known names that mean something here
     */
    public static Filters of(HttpExchange call, String... known) throws DockerException {
        Filters filters = new Filters();
        String text = call.query("filters");
        if (text.isEmpty()) {
            return filters;
        }
        Object json;
        try {
            json = Json.parse(text);
        } catch (Json.SyntaxException e) {
            throw new DockerException(
                    DockerException.BAD, "'filters' is no JSON: %s.".formatted(e.getMessage()));
        }
        if (!(json instanceof Map<?, ?> members)) {
            throw new DockerException(DockerException.BAD, "'filters' must be an object.");
        }
        for (Map.Entry<?, ?> each : members.entrySet()) {
            String name = String.valueOf(each.getKey());
            if (!List.of(known).contains(name)) {
                throw new DockerException(
                        DockerException.BAD,
                        "invalid filter '%s': there are %s."
                                .formatted(name, String.join(", ", known)));
            }
            filters.values.put(name, values(name, each.getValue()));
        }
        return filters;
    }

    /** An array, or an object whose members are true, as older clients write it. */
    private static List<String> values(String name, Object given) throws DockerException {
        List<String> values = new ArrayList<>();
        if (given instanceof List<?> list) {
            list.forEach(value -> values.add(String.valueOf(value)));
        } else if (given instanceof Map<?, ?> map) {
            map.forEach((value, is) -> {
                if (Boolean.TRUE.equals(is)) {
                    values.add(String.valueOf(value));
                }
            });
        } else {
            throw new DockerException(
                    DockerException.BAD, "the filter '%s' must be an array.".formatted(name));
        }
        return values;
    }

    /** All values of a filter; none if it is not there. */
    public List<String> values(String name) {
        return values.getOrDefault(name, List.of());
    }

    /** Whether a filter is not there, or any of its values fits. */
    public boolean any(String name, Predicate<String> fits) {
        List<String> wanted = values.get(name);
        return wanted == null || wanted.isEmpty() || wanted.stream().anyMatch(fits);
    }

    /** The time before which something must have been made, by {@code until}. */
    public Instant until() throws DockerException {
        Instant until = Instant.MAX;
        for (String text : values("until")) {
            Instant time = Ages.time(text);
            if (time == null) {
                throw new DockerException(
                        DockerException.BAD,
                        "the filter 'until' takes a time, or how long ago it was, such as 24h, not '%s'."
                                .formatted(text));
            }
            until = time.isBefore(until) ? time : until;
        }
        return until;
    }

    /**
     * Whether something has all the labels that are asked for: {@code NAME} or {@code NAME=VALUE}.
     */
    public boolean labels(Map<String, String> labels) {
        return values("label").stream().allMatch(wanted -> has(labels, wanted))
                && values("label!").stream().noneMatch(unwanted -> has(labels, unwanted));
    }

    private static boolean has(Map<String, String> labels, String wanted) {
        int equals = wanted.indexOf('=');
        return equals < 0
                ? labels.containsKey(wanted)
                : wanted.substring(equals + 1).equals(labels.get(wanted.substring(0, equals)));
    }
}
