package io.queztl.docker.http;

import io.queztl.base.json.Json;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/**
 * The filters of a list request. An unknown filter is refused, since some clients delete everything
 * that is listed.
 */
public final class Filters {
    private final Map<String, List<String>> values = new LinkedHashMap<>();

    /**
     * Parses the filters of a request.
     *
     * @param known the names that the route supports
     */
    public static Filters of(HttpExchange exchange, String... known) throws DockerException {
        Filters filters = new Filters();
        String text = exchange.query("filters");
        if (text.isEmpty()) {
            return filters;
        }
        Object json;
        try {
            json = Json.parse(text);
        } catch (Json.SyntaxException e) {
            throw new DockerException(
                    DockerException.BAD_REQUEST,
                    "'filters' is not valid JSON: %s.".formatted(e.getMessage()));
        }
        if (!(json instanceof Map<?, ?> members)) {
            throw new DockerException(DockerException.BAD_REQUEST, "'filters' must be an object.");
        }
        for (Map.Entry<?, ?> each : members.entrySet()) {
            String name = String.valueOf(each.getKey());
            if (!List.of(known).contains(name)) {
                throw new DockerException(
                        DockerException.BAD_REQUEST,
                        "invalid filter '%s': expected one of %s."
                                .formatted(name, String.join(", ", known)));
            }
            filters.values.put(name, values(name, each.getValue()));
        }
        return filters;
    }

    /** The filters that {@link #all} has returned. */
    public static Filters of(Map<String, List<String>> values) {
        Filters filters = new Filters();
        filters.values.putAll(values);
        return filters;
    }

    /** The values of all filters, by name. */
    public Map<String, List<String>> all() {
        return Map.copyOf(values);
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
                    DockerException.BAD_REQUEST,
                    "the filter '%s' must be an array.".formatted(name));
        }
        return values;
    }

    /** All values of a filter; none if it is not there. */
    public List<String> values(String name) {
        return values.getOrDefault(name, List.of());
    }

    /** Whether a filter is absent, or any of its values matches. */
    public boolean any(String name, Predicate<String> matches) {
        List<String> requested = values.get(name);
        return requested == null || requested.isEmpty() || requested.stream().anyMatch(matches);
    }

    /** The latest creation time that the filter {@code until} allows. */
    public Instant until() throws DockerException {
        Instant until = Instant.MAX;
        for (String text : values("until")) {
            Instant time = Ages.time(text);
            if (time == null) {
                throw new DockerException(
                        DockerException.BAD_REQUEST,
                        "the filter 'until' takes a timestamp or an age such as 24h, not '%s'."
                                .formatted(text));
            }
            until = time.isBefore(until) ? time : until;
        }
        return until;
    }

    /**
     * Whether labels match the filters {@code label} and {@code label!}, each {@code NAME} or
     * {@code NAME=VALUE}.
     */
    public boolean labels(Map<String, String> labels) {
        return values("label").stream().allMatch(requested -> has(labels, requested))
                && values("label!").stream().noneMatch(unwanted -> has(labels, unwanted));
    }

    private static boolean has(Map<String, String> labels, String requested) {
        int equals = requested.indexOf('=');
        return equals < 0
                ? labels.containsKey(requested)
                : requested
                        .substring(equals + 1)
                        .equals(labels.get(requested.substring(0, equals)));
    }
}
