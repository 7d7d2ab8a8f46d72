package io.queztl.kvm;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.queztl.linux.DeviceFile;
import io.queztl.linux.EventCounter;
import io.queztl.machine.bus.Bus;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.HashMap;
import java.util.Map;

/**
 * Registers whose writes KVM passes to a device's thread without leaving the kernel (ioeventfd).
 * Each is learnt from its first write, and all are forgotten when a device leaves its place. So no
 * device has to say where it is, and a snapshot has nothing of this.
 */
final class Doorbells {
    private static final int DEASSIGN = 4;

    private final DeviceFile vm;
    private final Bus mmio;

    /** By address, also those that KVM has refused: their writes come out as all others do. */
    private final Map<Long, EventCounter> known = new HashMap<>(); // guarded by this

    Doorbells(DeviceFile vm, Bus mmio) {
        this.vm = vm;
        this.mmio = mmio;
        mmio.onRemoval(this::forget);
    }

    /** A write has left KVM. */
    void written(long address) {
        if (mmio.doorbell(address) != null) {
            learn(address);
        }
    }

    private synchronized void learn(long address) {
        // Asked again: the device may have left meanwhile, and from here on that waits for us.
        EventCounter counter = mmio.doorbell(address);
        if (counter != null && known.putIfAbsent(address, counter) == null) {
            tell(address, counter, 0);
        }
    }

    private synchronized void forget() {
        known.forEach((address, counter) -> tell(address, counter, DEASSIGN));
        known.clear();
    }

    /** Uses a length of 0, which matches writes of any length and saves KVM from decoding them. */
    private void tell(long address, EventCounter counter, int flags) {
        try (Arena local = Arena.ofConfined()) {
            MemorySegment request = local.allocate(Request.IOEVENTFD.bytes, 8);
            request.set(JAVA_LONG, 8, address);
            request.set(JAVA_INT, 24, flags);
            counter.withDescriptor(descriptor -> {
                request.set(JAVA_INT, 20, descriptor);
                int _ = Request.IOEVENTFD.attempt(vm, request);
            });
        }
    }
}
