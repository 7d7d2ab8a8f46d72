package io.queztl.node.link;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/** Logs the failures of what is retried, each only once while it lasts. Thread-safe. */
final class ProblemLog {
    private final Consumer<String> log;
    private final Map<String, String> current = new ConcurrentHashMap<>();

    ProblemLog(Consumer<String> log) {
        this.log = log;
    }

    void report(String subject, String line) {
        if (!line.equals(current.put(subject, line))) {
            log.accept(line);
        }
    }

    void solved(String subject) {
        if (current.remove(subject) != null) {
            log.accept(subject + " works again");
        }
    }
}
