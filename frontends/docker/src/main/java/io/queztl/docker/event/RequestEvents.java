package io.queztl.docker.event;

import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;

/**
 * The latest events that requests to this engine have caused and that the node does not record. As
 * in Docker, they are kept in memory only. Thread-safe.
 */
public final class RequestEvents {
    private static final int KEPT = 256;

    private final NavigableMap<Instant, EngineEvent> events = new TreeMap<>();

    /**
     * Records an event. Each has a later time than the one before, even if the clock is set back.
     */
    public synchronized void add(
            String type, String action, String id, Map<String, String> attributes) {
        Instant time = Instant.now();
        if (!events.isEmpty() && !time.isAfter(events.lastKey())) {
            time = events.lastKey().plusNanos(1);
        }
        events.put(time, new EngineEvent(time, type, action, id, attributes));
        if (events.size() > KEPT) {
            events.pollFirstEntry();
        }
    }

    /** Returns the events after one time and up to another, the oldest first. */
    public synchronized List<EngineEvent> between(Instant after, Instant until) {
        return after.isAfter(until)
                ? List.of()
                : List.copyOf(events.subMap(after, false, until, true).values());
    }
}
