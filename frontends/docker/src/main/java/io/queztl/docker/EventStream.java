package io.queztl.docker;

import io.queztl.api.VmEvent;
import io.queztl.base.CommandException;
import io.queztl.base.json.Json;
import io.queztl.docker.cluster.Engines;
import io.queztl.docker.container.Container;
import io.queztl.docker.container.Containers;
import io.queztl.docker.event.EngineEvent;
import io.queztl.docker.event.RequestEvents;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.Filters;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.image.StoredImages;
import io.queztl.linux.Log;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicBoolean;

/** One request for {@code /events}: merges the node's events with the {@link RequestEvents}. */
final class EventStream {
    private final Containers containers;
    private final Filters filters;
    private final Instant since;
    private final Instant until;

    /** The time of the last of the request events that has been handled. */
    private Instant handled = Instant.MIN;

    /** The node has delivered its events up to this time, once it asks whether to go on. */
    private Instant polled = Instant.now();

    private EventStream(Containers containers, HttpExchange exchange) throws DockerException {
        this.containers = containers;
        filters =
                Filters.of(
                        exchange,
                        "container",
                        "event",
                        "image",
                        "label",
                        "network",
                        "type",
                        "scope",
                        "volume");
        since =
                exchange.query("since").isEmpty()
                        ? Instant.now()
                        : exchange.time("since", Instant.EPOCH);
        until = exchange.time("until", Instant.MAX);
    }

    /** Streams events until the client disconnects, or the time {@code until} has come. */
    static void send(HttpExchange exchange, Containers containers, Engines engines)
            throws DockerException, IOException, InterruptedException {
        new EventStream(containers, exchange).follow(exchange, engines);
    }

    private void follow(HttpExchange exchange, Engines engines)
            throws IOException, InterruptedException {
        AtomicBoolean disconnected = new AtomicBoolean();
        try (OutputStream out = exchange.stream("application/json")) {
            exchange.onDisconnect(() -> disconnected.set(true));
            // The exact comparison is in write; the node compares timestamps as text.
            engines.watch(
                    since.minusSeconds(1),
                    event -> writeOfNode(event, out),
                    () -> {
                        writeOfRequests(polled, out);
                        polled = Instant.now();
                        return !disconnected.get() && polled.isBefore(until);
                    });
            writeOfRequests(until, out);
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
    }

    private void writeOfNode(VmEvent event, OutputStream out) {
        if (event.event().startsWith(VmEvent.GROUP)) {
            return;
        }
        try {
            EngineEvent converted = convert(event);
            writeOfRequests(converted.time(), out);
            write(converted, out);
        } catch (CommandException e) {
            Log.debug(EventStream.class, "an event of a damaged container", e);
        }
    }

    private void writeOfRequests(Instant latest, OutputStream out) {
        for (EngineEvent event : containers.events().between(handled, latest)) {
            handled = event.time();
            write(event, out);
        }
    }

    private void write(EngineEvent event, OutputStream out) {
        if (!event.time().isBefore(since)
                && !event.time().isAfter(until)
                && event.matches(filters)) {
            try {
                out.write((Json.write(event.members()) + "\n").getBytes(StandardCharsets.UTF_8));
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }

    private EngineEvent convert(VmEvent event) {
        if (event.event().equals(VmEvent.NODE_WARNING)) {
            return new EngineEvent(
                    Instant.parse(event.time()),
                    "daemon",
                    VmEvent.WARNING,
                    "",
                    Map.of("message", String.valueOf(event.message())));
        }
        String action =
                switch (event.event()) {
                    case "end" -> "die";
                    case "remove" -> "destroy";
                    case "healthy", "unhealthy" -> "health_status: " + event.event();
                    default -> event.event();
                };
        Map<String, String> labels = Objects.requireNonNullElse(event.labels(), Map.of());
        String image = StoredImages.familiar(Objects.requireNonNullElse(event.image(), ""));
        // Events that builds before 0.5.0 have stored may lack the labels and the image.
        Container container = event.labels() == null ? containers.find(event.id()) : null;
        if (container != null) {
            labels = container.labels();
            image = container.image();
        }
        Map<String, String> attributes = new LinkedHashMap<>(labels);
        attributes.put("image", image);
        attributes.put("name", event.name());
        if (event.message() != null) {
            attributes.put("message", event.message());
        }
        if (event.status() != null) {
            attributes.put("exitCode", String.valueOf(event.status()));
        }
        return new EngineEvent(
                Instant.parse(event.time()), "container", action, event.id(), attributes);
    }
}
