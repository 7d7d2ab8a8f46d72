package io.queztl.e2e.engine;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import tools.jackson.databind.JsonNode;

/** What one step has seen of one engine, as values by their names. */
final class Observation {
    static final String STATUS = "status";

    /** Marks a number that may differ by a tenth. */
    private static final String ABOUT = "~";

    private final Map<String, String> values = new TreeMap<>();
    private String message = "";
    private String circumstance = "";
    private boolean ignored;

    void put(String name, Object value) {
        values.put(name, value.toString().strip().replace('\n', '|'));
    }

    /** Records the status of the step's request, and returns whether that has succeeded. */
    boolean status(Reply reply) {
        put(STATUS, reply.status());
        message = reply.ok() ? "" : reply.text().strip();
        return reply.ok();
    }

    /** Records members of a response, by their JSON pointers. Null counts as empty. */
    void members(JsonNode json, String... pointers) {
        for (String pointer : pointers) {
            JsonNode value = json.at(pointer);
            put(pointer.substring(1), value.isContainer() ? sorted(value) : value.asString(""));
        }
    }

    private static String sorted(JsonNode value) {
        Map<String, JsonNode> members = new TreeMap<>();
        value.properties().forEach(each -> members.put(each.getKey(), each.getValue()));
        return value.isEmpty() ? "" : value.isArray() ? value.toString() : members.toString();
    }

    /** Records the lines {@code NAME=VALUE} that a script has printed. */
    void lines(Engine.Output output) {
        if (output.refusal() instanceof Reply refusal) {
            status(refusal);
            return;
        }
        put(STATUS, 200);
        for (String line : output.out().lines().toList()) {
            String[] parts = line.split("=", 2);
            put(parts[0], parts.length > 1 ? parts[1] : "");
        }
    }

    /**
     * Becomes part of each difference, so that an entry of the list can be limited to this case.
     */
    void circumstance(String text) {
        circumstance = text + ": ";
    }

    /** Only the status is compared, since the oracle is known to be wrong. */
    void ignoreAll() {
        ignored = true;
    }

    boolean isIgnored() {
        return ignored;
    }

    boolean succeeded() {
        return values.getOrDefault(STATUS, "200").startsWith("2");
    }

    String get(String name) {
        return values.getOrDefault(name, "(none)");
    }

    /** Returns the message of a request that has failed. */
    String message() {
        return message;
    }

    /** Describes each value that differs; only the status if just one request has succeeded. */
    List<String> differencesFrom(Observation podman) {
        Set<String> names = new TreeSet<>(Set.of(STATUS));
        if (succeeded() == podman.succeeded() && !podman.ignored) {
            names.addAll(values.keySet());
            names.addAll(podman.values.keySet());
        }
        return names.stream()
                .filter(name -> !agree(get(name), podman.get(name)))
                .map(name ->
                        circumstance
                                + "%s: %s, podman %s".formatted(name, get(name), podman.get(name)))
                .toList();
    }

    private static boolean agree(String own, String other) {
        if (own.matches(ABOUT + "\\d+") && other.matches(ABOUT + "\\d+")) {
            long expected = Long.parseLong(other.substring(1));
            return Math.abs(Long.parseLong(own.substring(1)) - expected) <= expected / 10;
        }
        return own.equals(other);
    }
}
