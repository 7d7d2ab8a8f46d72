package io.queztl.node.link;

import io.queztl.base.process.NodeLog;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** Logs the failures of what is retried, each only once while it lasts. Thread-safe. */
final class ProblemLog {
    private final NodeLog log;
    private final Map<String, String> current = new ConcurrentHashMap<>();

    ProblemLog(NodeLog log) {
        this.log = log;
    }

    void report(String subject, String line) {
        if (!line.equals(current.put(subject, line))) {
            log.warn(line);
        }
    }

    void solved(String subject) {
        if (current.remove(subject) != null) {
            log.accept(subject + " works again");
        }
    }
}
