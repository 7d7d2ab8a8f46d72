package io.queztl.docker.event;

import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * The latest events that requests to this engine have caused and that the node does not record. As
 * in Docker, they are kept in memory only. Thread-safe.
 */
public final class RequestEvents {
    private static final int KEPT = 256;

    private final NavigableMap<Instant, EngineEvent> events = new TreeMap<>();
    private final Consumer<EngineEvent> listener;

    /** Creates an empty list, whose listener receives each event. */
    public RequestEvents(Consumer<EngineEvent> listener) {
        this.listener = listener;
    }

    /**
     * Records an event. Each has a later time than the one before, even if the clock is set back.
     */
    public void add(String type, String action, String id, Map<String, String> attributes) {
        listener.accept(store(type, action, id, attributes));
    }

    /** Like {@link #add}, for an event that the listener is not to receive. */
    public synchronized EngineEvent store(
            String type, String action, String id, Map<String, String> attributes) {
        Instant time = Instant.now();
        if (!events.isEmpty() && !time.isAfter(events.lastKey())) {
            time = events.lastKey().plusNanos(1);
        }
        EngineEvent event = new EngineEvent(time, type, action, id, attributes);
        events.put(time, event);
        if (events.size() > KEPT) {
            events.pollFirstEntry();
        }
        return event;
    }

    /** Returns the events after one time and up to another, the oldest first. */
    public synchronized List<EngineEvent> between(Instant after, Instant until) {
        return after.isAfter(until)
                ? List.of()
                : List.copyOf(events.subMap(after, false, until, true).values());
    }
}
