package io.queztl.dsm;

import io.queztl.machine.bus.Bus;
import io.queztl.machine.bus.BusDevice;
import io.queztl.machine.cpu.VmParameters;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * A bus of the first node, as a device that fills another node's bus. The vCPU waits for writes
 * too, so that they stay in order with its accesses to memory.
 *
 * <pre>
 *   the call's number:  3:0 size   4 write   5 ports       its argument:  address, value
 * </pre>
 */
final class RemoteBus implements BusDevice {
    private static final int SIZE = 0xf, WRITE = 0x10, PORTS = 0x20;

    private final NodeCore node;
    private final int bus;

    private RemoteBus(NodeCore node, int bus) {
        this.node = node;
        this.bus = bus;
    }

    /** Returns a bus that forwards all accesses. */
    static Bus of(NodeCore node, boolean ports) {
        Bus forwarding = new Bus();
        forwarding.add(0, Long.MAX_VALUE, new RemoteBus(node, ports ? PORTS : 0));
        return forwarding;
    }

    @Override
    public long read(long offset, int size) {
        return ByteBuffer.wrap(access(bus | size, offset, 0)).getLong();
    }

    @Override
    public void write(long offset, int size, long value) {
        access(bus | WRITE | size, offset, value);
    }

    private byte[] access(int how, long address, long value) {
        return node.require(
                0,
                Request.DEVICE,
                how,
                ByteBuffer.allocate(2 * Long.BYTES).putLong(address).putLong(value).array());
    }

    /** Carries out another node's access, on the first node. */
    static byte[] serve(VmParameters machine, int how, byte[] argument) throws IOException {
        int size = how & SIZE;
        if (Integer.bitCount(size) != 1 || argument.length != 2 * Long.BYTES) {
            throw new IOException("invalid device access");
        }
        Bus bus = (how & PORTS) != 0 ? machine.ports() : machine.mmio();
        ByteBuffer fields = ByteBuffer.wrap(argument);
        if ((how & WRITE) == 0) {
            return ByteBuffer.allocate(Long.BYTES)
                    .putLong(bus.read(fields.getLong(), size))
                    .array();
        }
        bus.write(fields.getLong(), size, fields.getLong());
        return Request.NOTHING;
    }
}
