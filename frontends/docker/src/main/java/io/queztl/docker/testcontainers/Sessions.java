package io.queztl.docker.testcontainers;

import java.util.Map;

/** The labels by which Testcontainers' clients mark what one test run has created. */
final class Sessions {
    private static final String SESSION = "org\\.testcontainers\\.session-?[iI]d";

    /** The client for .NET has one for Ryuk alone. */
    private static final String REAPED =
            SESSION + "|org\\.testcontainers\\.resource-reaper-session";

    private Sessions() {}

    /** Returns the session in the labels of a container; empty if there is none. */
    static String of(Map<String, String> labels) {
        return find(labels, SESSION);
    }

    /** Returns the session in a filter that Ryuk has received; empty if there is none. */
    static String ofFilter(Map<String, String> labels) {
        return find(labels, REAPED);
    }

    /** Whether a container belongs to a session. Reused ones have none, and belong to every one. */
    static boolean includes(String session, Map<String, String> labels) {
        String own = of(labels);
        return own.isEmpty() || own.equals(session);
    }

    private static String find(Map<String, String> labels, String names) {
        return labels.entrySet().stream()
                .filter(label -> label.getKey().matches(names))
                .map(Map.Entry::getValue)
                .findFirst()
                .orElse("");
    }
}
