package io.queztl.devices.virtio.gpu;

import io.queztl.devices.screen.Area;
import io.queztl.devices.virtio.DescriptorChain;
import io.queztl.devices.virtio.HeldChain;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** A request in its chain, whose fields are read once and in order, and its response. */
final class Request {
    private final DescriptorChain chain;
    private final int type;
    private final VirtioGpuState.Fence fence;

    /** Reads the header; a chain that is too short for one has the unknown type 0. */
    Request(DescriptorChain chain) {
        this.chain = chain;
        type = chain.readable() < GpuLayout.HEADER_BYTES ? 0 : chain.read32();
        fence =
                new VirtioGpuState.Fence(
                        chain.read32(), chain.read64(), chain.read32(), chain.read32() & 255);
    }

    int type() {
        return type;
    }

    VirtioGpuState.Fence fence() {
        return fence;
    }

    /** Returns the chain of a request that is answered later. */
    HeldChain hold() throws GpuException {
        if (chain.writable() < GpuLayout.HEADER_BYTES) {
            throw new GpuException(GpuLayout.UNSPECIFIED, "no room for the response");
        }
        return HeldChain.of(chain);
    }

    int int32() throws GpuException {
        require(Integer.BYTES);
        return chain.read32();
    }

    long int64() throws GpuException {
        require(Long.BYTES);
        return chain.read64();
    }

    Area area() throws GpuException {
        return new Area(int32(), int32(), int32(), int32());
    }

    /** Reads so many bytes, which the caller has bounded. */
    ByteBuffer bytes(int count) throws GpuException {
        require(count);
        ByteBuffer bytes = fields(count);
        chain.read(bytes.array(), 0, count);
        return bytes;
    }

    private void require(int bytes) throws GpuException {
        if (chain.readable() < bytes) {
            throw new GpuException(GpuLayout.UNSPECIFIED, "the request is too short");
        }
    }

    /** Returns zeroed room for little-endian fields. */
    static ByteBuffer fields(int bytes) {
        return ByteBuffer.allocate(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    /** Writes a response without data. The work is done by then, so it also signals the fence. */
    void respond(int response) {
        respond(chain, fence, response);
    }

    /** The same for a request that was held. */
    static void respond(DescriptorChain chain, VirtioGpuState.Fence fence, int response) {
        boolean fenced = (fence.flags() & GpuLayout.FLAG_FENCE) != 0;
        chain.write32(response);
        chain.write32(fenced ? fence.flags() & (GpuLayout.FLAG_FENCE | GpuLayout.FLAG_RING) : 0);
        chain.write64(fenced ? fence.id() : 0);
        chain.write32(fenced ? fence.context() : 0);
        chain.write32(fenced ? fence.ring() : 0);
    }

    /** Writes a response with all of a buffer. */
    void respond(int response, ByteBuffer data) {
        respond(response);
        chain.write(data.array(), 0, data.capacity());
    }
}
