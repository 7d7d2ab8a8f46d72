package io.queztl.daemon;

import io.queztl.base.files.Home;
import io.queztl.store.vm.VmStore;
import java.io.EOFException;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/** {@code /v1/events}: what happens to VMs, as server-sent events. */
final class EventStream {
    private static final int POLL_MILLIS = 200;

    /** So that whoever passes it on does not think that nobody is there. */
    private static final long ALIVE_NANOS = TimeUnit.SECONDS.toNanos(15);

    private EventStream() {}

    static void addTo(Router router) {
        router.add("GET", "/v1/events", EventStream::answer);
    }

    private static void answer(Exchange exchange, Map<String, String> path)
            throws Problem, IOException, InterruptedException {
        Instant from = exchange.flag("all") ? Instant.EPOCH : Instant.now();
        long[] last = {System.nanoTime()};
        try (OutputStream out = exchange.stream("text/event-stream")) {
            VmStore.of(Home.current())
                    .journal()
                    .follow(
                            from,
                            line -> {
                                send(out, "data: " + line + "\n\n");
                                last[0] = System.nanoTime();
                            },
                            () -> {
                                if (System.nanoTime() - last[0] > ALIVE_NANOS) {
                                    send(out, ":\n\n");
                                    last[0] = System.nanoTime();
                                }
                                TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
                                requireClient(exchange);
                                return true;
                            });
        } catch (UncheckedIOException e) {
            exchange.callback().failed(e.getCause()); // whoever listened is gone
        }
    }

    /** Ends the stream of a client that has left, which frees its connection. */
    private static void requireClient(Exchange exchange) {
        try {
            if (!exchange.awaited()) {
                throw new EOFException("the client has left");
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static void send(OutputStream out, String text) {
        try {
            out.write(text.getBytes(StandardCharsets.UTF_8));
            out.flush();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
