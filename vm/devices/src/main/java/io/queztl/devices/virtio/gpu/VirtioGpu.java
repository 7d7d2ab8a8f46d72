package io.queztl.devices.virtio.gpu;

import io.queztl.devices.screen.Area;
import io.queztl.devices.screen.Screen;
import io.queztl.devices.virtio.DescriptorChain;
import io.queztl.devices.virtio.VirtioDevice;
import io.queztl.devices.virtio.Virtqueue;
import io.queztl.machine.compute.ComputeService;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.state.Snapshottable;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * A GPU with one scanout and the 2D commands (VirtIO 1.2, 5.7). The guest draws in its own memory,
 * transfers areas into a resource, and flushes them to the {@link Screen}. With a compute service
 * it also has a capability set of Queztl's own; see {@link ComputeContexts}.
 *
 * <p>One worker serves the control and the cursor queue, and completes all requests but exchanges
 * at once. Only it uses the resources and the scanout, unless the device is at rest.
 */
public final class VirtioGpu extends VirtioDevice implements Snapshottable<VirtioGpuState> {
    /** PCI class: a display controller that is not VGA, as OVMF's driver expects. */
    public static final int PCI_CLASS = 0x03_8000;

    /** The smallest size that the guest is asked for. */
    public static final Area SMALLEST = Area.of(640, 480);

    /** The largest. */
    public static final Area LARGEST = Area.of(3840, 2160);

    private static final int DEVICE_ID = 16;
    private static final int CONTROL_QUEUE_SIZE = 256;
    private static final int CURSOR_QUEUE_SIZE = 16;

    private final DescriptorChain chain;
    private final Resources resources;
    private final Scanout scanout;
    private final @Nullable ComputeContexts contexts;

    /** Guards changes of the events. */
    private final Object events = new Object();

    private final Area initial;
    private volatile Area preferred;

    /**
     * Creates one that prefers the present size of its screen.
     *
     * @param name for threads and messages
     * @param compute null for a screen only
     */
    public VirtioGpu(
            String name, GuestMemory memory, Screen screen, @Nullable ComputeService compute) {
        super(
                name,
                DEVICE_ID,
                memory,
                GpuLayout.CONFIG_BYTES,
                1,
                CONTROL_QUEUE_SIZE,
                CURSOR_QUEUE_SIZE);
        chain = new DescriptorChain(memory);
        resources = new Resources(memory);
        scanout = new Scanout(screen, resources);
        initial = bounded(screen.area());
        preferred = initial;
        setConfig(GpuLayout.SCANOUTS, 4, 1);
        setConfig(GpuLayout.CAPSETS, 4, compute == null ? 0 : 1);
        contexts =
                compute == null
                        ? null
                        : new ComputeContexts(
                                compute, resources, () -> kick(GpuLayout.CONTROL_QUEUE));
    }

    @Override
    protected long deviceFeatures() {
        return GpuLayout.F_EDID | (contexts == null ? 0 : GpuLayout.F_CONTEXTS);
    }

    /** Asks the guest for the nearest size that the device has. Any thread may call. */
    public void resize(int width, int height) {
        Area size = bounded(Area.of(width, height));
        synchronized (events) {
            if (size.equals(preferred)) {
                return;
            }
            preferred = size;
            setConfig(GpuLayout.EVENTS_READ, 4, GpuLayout.EVENT_DISPLAY);
        }
        configChanged();
    }

    private static Area bounded(Area size) {
        return Area.of(
                Math.clamp(size.width(), SMALLEST.width(), LARGEST.width()),
                Math.clamp(size.height(), SMALLEST.height(), LARGEST.height()));
    }

    @Override
    protected void configWritten(int offset, int size, long value) {
        if (offset == GpuLayout.EVENTS_CLEAR) {
            synchronized (events) {
                setConfig(GpuLayout.EVENTS_READ, 4, getConfig(GpuLayout.EVENTS_READ, 4) & ~value);
            }
        }
    }

    @Override
    protected void process(int queue, Virtqueue ring) {
        do {
            ring.disableNotifications();
            while (ring.pop(chain)) {
                Request request = new Request(chain);
                if (serve(queue, request)) {
                    ring.push(chain, chain.written());
                    ring.publish();
                }
                if (request.type() == GpuLayout.DESTROY_CONTEXT) {
                    advance(queue, ring); // before its id is used again
                }
            }
            advance(queue, ring);
            // A frame is several requests; one interrupt does for all.
            complete(queue, ring);
        } while (ring.enableNotifications());
    }

    private void advance(int queue, Virtqueue ring) {
        if (contexts != null && queue == GpuLayout.CONTROL_QUEUE) {
            contexts.advance(ring, chain);
        }
    }

    /** Returns false if the request is held, and true if it has its response. */
    private boolean serve(int queue, Request request) {
        try {
            if (queue != GpuLayout.CONTROL_QUEUE) {
                cursor(request);
            } else if (request.type() == GpuLayout.SUBMIT) {
                contexts().submit(request);
                return false;
            } else {
                control(request);
            }
        } catch (GpuException e) {
            guestError("request 0x%x: %s".formatted(request.type(), e.getMessage()));
            request.respond(e.response());
        }
        return true;
    }

    private ComputeContexts contexts() throws GpuException {
        if (contexts == null) {
            throw new GpuException(GpuLayout.UNSPECIFIED, "the device has no contexts");
        }
        return contexts;
    }

    private void control(Request request) throws GpuException {
        switch (request.type()) {
            case GpuLayout.GET_DISPLAY_INFO -> {
                Area size = preferred;
                ByteBuffer info = Request.fields(GpuLayout.DISPLAY_INFO_BYTES);
                info.putLong(0).putInt(size.width()).putInt(size.height()).putInt(1);
                request.respond(GpuLayout.OK_DISPLAY_INFO, info);
            }
            case GpuLayout.GET_EDID -> {
                checkScanout(request.int32());
                ByteBuffer edid = Request.fields(GpuLayout.EDID_BYTES);
                edid.putLong(Edid.BYTES).put(Edid.of(preferred, initial));
                request.respond(GpuLayout.OK_EDID, edid);
            }
            case GpuLayout.GET_CAPSET_INFO -> {
                checkCapset(request.int32() == 0);
                ByteBuffer info = Request.fields(GpuLayout.CAPSET_INFO_BYTES);
                info.putInt(ComputeContexts.CAPSET)
                        .putInt(ComputeContexts.VERSION)
                        .putInt(Integer.BYTES);
                request.respond(GpuLayout.OK_CAPSET_INFO, info);
            }
            case GpuLayout.GET_CAPSET -> {
                checkCapset(request.int32() == ComputeContexts.CAPSET);
                request.respond(
                        GpuLayout.OK_CAPSET,
                        Request.fields(Integer.BYTES).putInt(ComputeContexts.VERSION));
            }
            default -> {
                change(request);
                request.respond(GpuLayout.OK);
            }
        }
    }

    /** The requests whose response has no data. */
    private void change(Request request) throws GpuException {
        switch (request.type()) {
            case GpuLayout.CREATE_2D ->
                    resources.create(
                            request.int32(), request.int32(), request.int32(), request.int32());
            case GpuLayout.UNREF -> {
                int id = request.int32();
                resources.remove(id);
                scanout.removed(id);
            }
            case GpuLayout.ATTACH_BACKING ->
                    resources.attach(request.int32(), resources.entries(request.int32(), request));
            case GpuLayout.DETACH_BACKING -> resources.detach(request.int32());
            case GpuLayout.TRANSFER_TO_HOST_2D -> {
                Area area = request.area();
                long offset = request.int64();
                resources.get(request.int32()).transfer(area, offset);
            }
            case GpuLayout.SET_SCANOUT -> {
                Area area = request.area();
                checkScanout(request.int32());
                scanout.show(request.int32(), area);
            }
            case GpuLayout.FLUSH -> {
                Area area = request.area();
                scanout.flush(request.int32(), area);
            }
            case GpuLayout.CREATE_BLOB -> createBlob(request);
            case GpuLayout.CREATE_CONTEXT -> {
                int _ = request.int32(); // the length of its name
                contexts().create(request.fence().context(), request.int32() & 255);
            }
            case GpuLayout.DESTROY_CONTEXT -> contexts().destroy(request.fence().context());
            case GpuLayout.CONTEXT_ATTACH ->
                    contexts().attach(request.fence().context(), request.int32());
            case GpuLayout.CONTEXT_DETACH ->
                    contexts().detach(request.fence().context(), request.int32());
            default -> throw new GpuException(GpuLayout.UNSPECIFIED, "unknown request");
        }
    }

    private void createBlob(Request request) throws GpuException {
        int id = request.int32();
        if (request.int32() != GpuLayout.BLOB_IN_GUEST) {
            throw GpuException.invalid("a blob in the host's memory");
        }
        int _ = request.int32(); // flags
        int count = request.int32();
        long _ = request.int64(); // an id for blobs of the host
        long _ = request.int64(); // the size, which the entries have too
        resources.createBlob(id, resources.entries(count, request));
    }

    private void checkCapset(boolean known) throws GpuException {
        if (contexts == null || !known) {
            throw GpuException.invalid("an unknown capability set");
        }
    }

    private void cursor(Request request) throws GpuException {
        if (request.type() != GpuLayout.UPDATE_CURSOR && request.type() != GpuLayout.MOVE_CURSOR) {
            throw new GpuException(GpuLayout.UNSPECIFIED, "unknown request for the cursor");
        }
        checkScanout(request.int32());
        int x = request.int32();
        int y = request.int32();
        int _ = request.int32();
        if (request.type() == GpuLayout.UPDATE_CURSOR) {
            scanout.shapeCursor(request.int32(), request.int32(), request.int32());
        }
        scanout.moveCursor(x, y);
        request.respond(GpuLayout.OK);
    }

    private static void checkScanout(int id) throws GpuException {
        if (id != 0) {
            throw new GpuException(GpuLayout.INVALID_SCANOUT, "no scanout " + id);
        }
    }

    @Override
    protected void queueReset(int queue) {
        if (contexts != null && queue == GpuLayout.CONTROL_QUEUE) {
            contexts.reset();
        }
    }

    @Override
    protected void deviceReset() {
        queueReset(GpuLayout.CONTROL_QUEUE);
        scanout.reset();
        resources.clear();
        setConfig(GpuLayout.EVENTS_READ, 4, 0);
    }

    @Override
    public VirtioGpuState state() {
        return atRest(() ->
                new VirtioGpuState(
                        commonState(),
                        preferred,
                        (int) getConfig(GpuLayout.EVENTS_READ, 4),
                        resources.state(),
                        resources.blobState(),
                        scanout.state(),
                        contexts == null ? null : contexts.state()));
    }

    @Override
    public void restore(VirtioGpuState state) {
        atRest(() -> {
            restoreCommon(state.common());
            preferred = bounded(state.preferred());
            setConfig(GpuLayout.EVENTS_READ, 4, state.events());
            try {
                resources.restore(state.resources(), state.blobs());
                if (state.compute() instanceof VirtioGpuState.Compute compute) {
                    contexts().restore(compute);
                }
                scanout.restore(state.output());
            } catch (GpuException e) {
                throw new IllegalArgumentException(e.getMessage(), e);
            }
            return true;
        });
    }
}
