package io.queztl.devices.virtio.gpu;

import io.queztl.devices.virtio.DescriptorChain;
import io.queztl.devices.virtio.Virtqueue;
import io.queztl.devices.virtio.gpu.VirtioGpuState.Exchange;
import io.queztl.machine.compute.ComputeService;
import java.lang.foreign.MemorySegment;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The contexts of Queztl's capability set, each a session of the {@link ComputeService}. The guest
 * puts bytes of the session's stream into the blob that is attached to the context, and submits an
 * exchange:
 *
 * <pre>
 *   command   bytes to send [4]  room for the reply [4]
 *   blob      result [8]  padding [56]  the bytes to send, and then those of the reply
 * </pre>
 *
 * <p>An exchange with room ends when some of the reply is there, which may be after a kernel has
 * run. Its request is held until then, so the queue stays free for the screen. The result is the
 * number of bytes received, or -1 if the session has ended.
 *
 * <p>The control queue's lock guards everything.
 */
final class ComputeContexts {
    /** Linux passes on ids up to 30; the lowest are those of other renderers. */
    static final int CAPSET = 29;

    /** The version of the exchange; as 32 bits, it is also the content of the capability set. */
    static final int VERSION = 1;

    static final int DATA = 64;

    /** So that an exchange holds up the screen for no more than a few milliseconds. */
    static final int MAX_BYTES = 4 << 20;

    private final ComputeService service;
    private final Resources resources;
    private final Runnable wake;
    private final SortedMap<Integer, Integer> sessions = new TreeMap<>();

    /** By context. The guest's kernel attaches them, so a program cannot name another's blob. */
    private final SortedMap<Integer, Integer> blobs = new TreeMap<>();

    /** By context. Those of a context that was destroyed remain until {@link #advance}. */
    private final SortedMap<Integer, Exchange> exchanges = new TreeMap<>();

    /**
     * @param wake has {@link #advance} called soon; any thread runs it
     */
    ComputeContexts(ComputeService service, Resources resources, Runnable wake) {
        this.service = service;
        this.resources = resources;
        this.wake = wake;
    }

    /** Creates a context. Linux makes one without a capability set for every program that draws. */
    void create(int context, int capset) throws GpuException {
        if (capset == 0) {
            return;
        }
        if (capset != CAPSET || sessions.containsKey(context)) {
            throw new GpuException(
                    GpuLayout.INVALID_CONTEXT,
                    "an unknown capability set, or a context that exists");
        }
        int session = service.open();
        if (session == 0) {
            throw new GpuException(GpuLayout.OUT_OF_MEMORY, "too many contexts");
        }
        sessions.put(context, session);
    }

    void destroy(int context) {
        blobs.remove(context);
        Integer session = sessions.remove(context);
        if (session != null) {
            service.end(session);
        }
    }

    void attach(int context, int resource) {
        if (sessions.containsKey(context)) {
            blobs.put(context, resource);
        }
    }

    void detach(int context, int resource) {
        blobs.remove(context, resource);
    }

    /** Takes an exchange; {@link #advance} answers it. */
    void submit(Request request) throws GpuException {
        int context = request.fence().context();
        long _ = request.int64(); // the command's size, and padding
        int send = request.int32();
        int room = request.int32();
        if (!sessions.containsKey(context) || exchanges.containsKey(context)) {
            throw new GpuException(
                    GpuLayout.INVALID_CONTEXT, "context %d is unknown or busy".formatted(context));
        }
        Exchange exchange = new Exchange(request.hold(), request.fence(), 0, send, room);
        Backing _ = blob(exchange);
        exchanges.put(context, exchange);
    }

    private Backing blob(Exchange exchange) throws GpuException {
        Backing blob = resources.blob(blobs.getOrDefault(exchange.fence().context(), 0));
        int most = Math.max(exchange.send(), exchange.room());
        if ((exchange.sent() | exchange.send() | exchange.room()) < 0
                || most > MAX_BYTES
                || !blob.has(DATA, most)) {
            throw GpuException.invalid("an exchange beyond its blob");
        }
        return blob;
    }

    /** Continues all exchanges, and gives those that have ended back to the ring. */
    void advance(Virtqueue ring, DescriptorChain chain) {
        for (Exchange exchange : List.copyOf(exchanges.values())) {
            int response = GpuLayout.OK;
            try {
                if (!advance(exchange)) {
                    continue;
                }
            } catch (GpuException e) {
                response = e.response();
            }
            exchanges.remove(exchange.fence().context());
            exchange.chain().resume(chain, GpuLayout.HEADER_BYTES);
            Request.respond(chain, exchange.fence(), response);
            ring.push(chain, chain.written());
        }
    }

    /** Returns whether the exchange has ended. */
    private boolean advance(Exchange exchange) throws GpuException {
        Backing blob = blob(exchange);
        int session = sessions.getOrDefault(exchange.fence().context(), 0);
        service.listen(session, wake);
        long sent =
                blob.stream(
                        DATA + (long) exchange.sent(),
                        exchange.send() - exchange.sent(),
                        false,
                        bytes -> service.send(session, bytes));
        if (sent < 0) {
            return finish(blob, ComputeService.ENDED);
        }
        Exchange now = exchange.afterSending((int) sent);
        exchanges.put(now.fence().context(), now);
        if (now.sent() < now.send()) {
            return false;
        }
        long received = blob.stream(DATA, now.room(), true, room -> service.receive(session, room));
        return (received != 0 || now.room() == 0) && finish(blob, received);
    }

    private static boolean finish(Backing blob, long result) {
        blob.write(0, MemorySegment.ofArray(Request.fields(Long.BYTES).putLong(result).array()));
        return true;
    }

    /** Ends all sessions; the driver no longer waits for any request. */
    void reset() {
        sessions.values().forEach(service::end);
        sessions.clear();
        blobs.clear();
        exchanges.clear();
    }

    VirtioGpuState.Compute state() {
        return new VirtioGpuState.Compute(
                Collections.unmodifiableSortedMap(new TreeMap<>(sessions)),
                Collections.unmodifiableSortedMap(new TreeMap<>(blobs)),
                List.copyOf(exchanges.values()));
    }

    /** Replaces its state. The machine restores the sessions themselves. */
    void restore(VirtioGpuState.Compute saved) {
        sessions.clear();
        sessions.putAll(saved.sessions());
        blobs.clear();
        blobs.putAll(saved.blobs());
        exchanges.clear();
        saved.exchanges().forEach(exchange -> exchanges.put(exchange.fence().context(), exchange));
    }
}
