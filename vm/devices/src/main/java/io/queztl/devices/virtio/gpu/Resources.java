package io.queztl.devices.virtio.gpu;

import io.queztl.devices.screen.Area;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.state.Bytes;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * A guest's pictures and blobs by their ids, within limits on what they take of the host's memory.
 */
final class Resources {
    /** 128 MiB: four screens of 3840 by 2160 pixels. */
    static final int MAX_PIXELS = 32 << 20;

    static final int MAX_RESOURCES = 4096;

    /** Of all backings: 1 GiB in single pages. */
    static final int MAX_PIECES = 1 << 18;

    private static final int MAX_SIDE = 1 << 14;

    private final GuestMemory memory;
    private final SortedMap<Integer, Resource> all = new TreeMap<>();
    private final SortedMap<Integer, Backing> blobs = new TreeMap<>();
    private int pixels;
    private int pieces;

    Resources(GuestMemory memory) {
        this.memory = memory;
    }

    Resource get(int id) throws GpuException {
        Resource resource = all.get(id);
        if (resource == null) {
            throw new GpuException(GpuLayout.INVALID_RESOURCE, "no resource " + id);
        }
        return resource;
    }

    Resource create(int id, int format, int width, int height) throws GpuException {
        checkFree(id);
        Area size = Area.of(width, height);
        if (size.isEmpty() || !size.isWithin(MAX_SIDE, MAX_SIDE)) {
            throw GpuException.invalid("a resource of %d by %d pixels".formatted(width, height));
        }
        if (width * height > MAX_PIXELS - pixels) {
            throw new GpuException(GpuLayout.OUT_OF_MEMORY, "the resources are too large");
        }
        Resource resource = new Resource(format, width, height);
        all.put(id, resource);
        pixels += width * height;
        return resource;
    }

    private void checkFree(int id) throws GpuException {
        if (id == 0 || all.containsKey(id) || blobs.containsKey(id)) {
            throw new GpuException(
                    GpuLayout.INVALID_RESOURCE, "resource id %d is not free".formatted(id));
        }
        if (all.size() + blobs.size() == MAX_RESOURCES) {
            throw new GpuException(GpuLayout.OUT_OF_MEMORY, "too many resources");
        }
    }

    Backing blob(int id) throws GpuException {
        Backing blob = blobs.get(id);
        if (blob == null) {
            throw new GpuException(GpuLayout.INVALID_RESOURCE, "no blob " + id);
        }
        return blob;
    }

    /** Creates a resource that is nothing but guest memory. */
    void createBlob(int id, Bytes entries) throws GpuException {
        checkFree(id);
        blobs.put(id, backing(entries));
    }

    void remove(int id) throws GpuException {
        if (blobs.remove(id) instanceof Backing blob) {
            pieces -= blob.pieces();
            return;
        }
        detach(id);
        pixels -= get(id).picture().pixels().length;
        all.remove(id);
    }

    /** Reads the entries at the end of a request. */
    Bytes entries(int count, Request request) throws GpuException {
        checkRoom(count);
        return Bytes.of(request.bytes(count * GpuLayout.ENTRY_BYTES).array());
    }

    void attach(int id, Bytes entries) throws GpuException {
        Resource resource = get(id);
        if (resource.backing() != null) {
            throw new GpuException(
                    GpuLayout.UNSPECIFIED, "resource %d has a backing".formatted(id));
        }
        resource.backing(backing(entries));
    }

    private Backing backing(Bytes entries) throws GpuException {
        checkRoom(entries.size() / GpuLayout.ENTRY_BYTES);
        Backing backing = new Backing(memory, entries);
        pieces += backing.pieces();
        return backing;
    }

    private void checkRoom(int count) throws GpuException {
        if (count < 0 || count > MAX_PIECES - pieces) {
            throw new GpuException(GpuLayout.OUT_OF_MEMORY, "too many pieces of backing");
        }
    }

    void detach(int id) throws GpuException {
        Resource resource = get(id);
        if (resource.backing() instanceof Backing backing) {
            pieces -= backing.pieces();
            resource.backing(null);
        }
    }

    void clear() {
        all.clear();
        blobs.clear();
        pixels = 0;
        pieces = 0;
    }

    List<VirtioGpuState.Resource2d> state() {
        return all.entrySet().stream().map(each -> each.getValue().state(each.getKey())).toList();
    }

    List<VirtioGpuState.Blob> blobState() {
        return blobs.entrySet().stream()
                .map(each -> new VirtioGpuState.Blob(each.getKey(), each.getValue().entries()))
                .toList();
    }

    /** Replaces all with those of a state, which has to pass the same checks as a guest. */
    void restore(List<VirtioGpuState.Resource2d> saved, List<VirtioGpuState.Blob> savedBlobs)
            throws GpuException {
        clear();
        for (VirtioGpuState.Blob blob : savedBlobs) {
            createBlob(blob.id(), blob.backing());
        }
        for (VirtioGpuState.Resource2d each : saved) {
            create(each.id(), each.format(), each.width(), each.height()).restore(each.pixels());
            if (each.backing() instanceof Bytes entries) {
                attach(each.id(), entries);
            }
        }
    }
}
