package io.queztl.docker;

import io.queztl.api.VmEvent;
import io.queztl.base.DebugLog;
import io.queztl.base.json.Json;
import io.queztl.docker.cluster.Engines;
import io.queztl.docker.container.Container;
import io.queztl.docker.container.Containers;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.Filters;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.image.StoredImages;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** {@code /events}: the node's events in Docker's format. */
final class EventStream {
    /** The prefix of all health events. */
    private static final String HEALTH = "health_status";

    private final Containers containers;
    private final Engines engines;

    EventStream(Containers containers, Engines engines) {
        this.engines = engines;
        this.containers = containers;
    }

    /** Streams events until the client disconnects, or the time {@code until} has come. */
    void send(HttpExchange exchange) throws DockerException, IOException, InterruptedException {
        Filters filters =
                Filters.of(exchange, "container", "event", "image", "label", "type", "scope");
        Instant since =
                exchange.query("since").isEmpty()
                        ? Instant.now()
                        : exchange.time("since", Instant.EPOCH);
        Instant until = exchange.time("until", Instant.MAX);
        AtomicBoolean disconnected = new AtomicBoolean();
        try (OutputStream out = exchange.stream("application/json")) {
            exchange.onDisconnect(() -> disconnected.set(true));
            Consumer<VmEvent> listener =
                    event -> {
                        try {
                            Instant time = Instant.parse(event.time());
                            Map<String, Object> members =
                                    time.isBefore(since) || time.isAfter(until)
                                            ? null
                                            : convert(event, time, filters);
                            if (members != null) {
                                out.write(
                                        (Json.write(members) + "\n")
                                                .getBytes(StandardCharsets.UTF_8));
                            }
                        } catch (DockerException e) {
                            DebugLog.ended(EventStream.class, "an event of a damaged container", e);
                        } catch (IOException e) {
                            throw new UncheckedIOException(e);
                        }
                    };
            // The exact comparison is above; the node compares timestamps as text.
            engines.watch(
                    since.minusSeconds(1),
                    listener,
                    () -> !disconnected.get() && Instant.now().isBefore(until));
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
    }

    /** Converts an event; null if the filters exclude it. */
    private @Nullable Map<String, Object> convert(VmEvent event, Instant time, Filters filters)
            throws DockerException {
        if (event.event().startsWith(VmEvent.GROUP)) {
            return null;
        }
        String action =
                switch (event.event()) {
                    case "end" -> "die";
                    case "remove" -> "destroy";
                    case "healthy", "unhealthy" -> HEALTH + ": " + event.event();
                    default -> event.event();
                };
        String id = event.id();
        String name = event.name();
        Map<String, String> labels = Objects.requireNonNullElse(event.labels(), Map.of());
        String image = StoredImages.familiar(Objects.requireNonNullElse(event.image(), ""));
        // VMs started by an older Queztl record neither labels nor image.
        Container container = event.labels() == null ? containers.find(id) : null;
        if (container != null) {
            labels = container.labels();
            image = container.image();
        }
        List<String> imageNames = List.of(image, image.replaceFirst(":[^:/]*$", ""));
        Map<String, String> attributes = new LinkedHashMap<>(labels);
        attributes.put("image", image);
        attributes.put("name", name);
        if (event.status() != null) {
            attributes.put("exitCode", String.valueOf(event.status()));
        }
        boolean requested =
                filters.any("type", "container"::equals)
                        && filters.any("scope", "local"::equals)
                        && filters.any(
                                "event",
                                word ->
                                        action.equals(word)
                                                || word.equals(HEALTH) && action.startsWith(HEALTH))
                        && filters.any("image", imageNames::contains)
                        && filters.any(
                                "container", word -> word.equals(name) || id.startsWith(word))
                        && filters.labels(labels);
        if (!requested) {
            return null;
        }
        Map<String, Object> members = new LinkedHashMap<>();
        members.put("status", action);
        members.put("id", id);
        members.put("from", image);
        members.put("Type", "container");
        members.put("Action", action);
        members.put("Actor", Map.of("ID", id, "Attributes", attributes));
        members.put("scope", "local");
        members.put("time", time.getEpochSecond());
        members.put("timeNano", TimeUnit.SECONDS.toNanos(time.getEpochSecond()) + time.getNano());
        return members;
    }
}
