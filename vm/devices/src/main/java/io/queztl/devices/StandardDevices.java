package io.queztl.devices;

import io.queztl.devices.virtio.VirtioDevice;
import io.queztl.devices.virtio.rng.VirtioRng;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.state.Snapshottable;

/** The VirtIO devices that every VM has: a line for each, in {@link #add}. */
public final class StandardDevices {
    /** Where devices are plugged in. */
    public interface Slots {
        /**
         * Plugs a device into the next free slot; it is closed with the machine.
         *
         * @param classCode what PCI says of it: class, subclass and interface
         */
        <D extends VirtioDevice & Snapshottable<?>> D add(D device, int classCode);
    }

    private StandardDevices() {}

    /** Plugs in all of them. */
    public static void add(GuestMemory memory, Slots slots) {
        slots.add(new VirtioRng("rng", memory), VirtioRng.PCI_CLASS);
    }
}
