package io.queztl.daemon;

import io.queztl.api.Node;
import io.queztl.api.VmEvent;
import io.queztl.api.access.Role;
import io.queztl.base.json.Json;
import io.queztl.base.json.RecordJson;
import java.io.EOFException;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.concurrent.TimeUnit;

/** {@code /v1/events}: the events of VMs, as server-sent events to one client. */
final class EventStream {
    /** An idle stream gets a comment this often, so that proxies keep it open. */
    private static final long KEEP_ALIVE_NANOS = TimeUnit.SECONDS.toNanos(15);

    private final Exchange exchange;
    private final OutputStream out;
    private long lastNanos = System.nanoTime();

    private EventStream(Exchange exchange, OutputStream out) {
        this.exchange = exchange;
        this.out = out;
    }

    static void addTo(Router router, Node node) {
        router.add(Role.VIEWER, "GET", "/v1/events", exchange -> serve(exchange, node));
    }

    private static void serve(Exchange exchange, Node node)
            throws Problem, IOException, InterruptedException {
        Instant from = exchange.flag("all") ? Instant.EPOCH : Instant.now();
        try (OutputStream out = exchange.stream("text/event-stream")) {
            EventStream stream = new EventStream(exchange, out);
            node.watch(from, stream::send, stream::keepAlive);
        } catch (UncheckedIOException e) {
            exchange.callback().failed(e.getCause()); // the client has disconnected
        }
    }

    private void send(VmEvent event) {
        try {
            write("data: " + Json.write(RecordJson.PLAIN.write(event)) + "\n\n");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Throws if the client has disconnected, which frees its connection. */
    private boolean keepAlive() {
        try {
            if (System.nanoTime() - lastNanos > KEEP_ALIVE_NANOS) {
                write(":\n\n");
            }
            if (!exchange.clientWaits()) {
                throw new EOFException("the client has disconnected");
            }
            return true;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void write(String text) throws IOException {
        out.write(text.getBytes(StandardCharsets.UTF_8));
        out.flush();
        lastNanos = System.nanoTime();
    }
}
