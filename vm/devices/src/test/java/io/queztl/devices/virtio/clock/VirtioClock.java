package io.queztl.devices.virtio.clock;

import io.queztl.devices.virtio.DescriptorChain;
import io.queztl.devices.virtio.VirtioDevice;
import io.queztl.devices.virtio.Virtqueue;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.state.Snapshottable;
import java.time.Instant;
import java.time.InstantSource;

/** The host's time for the guest: each buffer gets the nanoseconds since 1970. */
public final class VirtioClock extends VirtioDevice implements Snapshottable<VirtioClockState> {
    /** PCI class: other system peripheral. */
    public static final int PCI_CLASS = 0x08_8000;

    private static final int DEVICE_ID = 17;
    private static final int CONFIG_BYTES = 0;
    private static final int WORKERS = 1;
    private static final int QUEUE_SIZE = 16;

    private final InstantSource source;
    private final DescriptorChain chain;

    /** Tells the time of {@code source}. */
    public VirtioClock(String name, GuestMemory memory, InstantSource source) {
        super(name, DEVICE_ID, memory, CONFIG_BYTES, WORKERS, QUEUE_SIZE);
        this.source = source;
        chain = new DescriptorChain(memory);
    }

    @Override
    protected long deviceFeatures() {
        return 0;
    }

    @Override
    protected void process(int queue, Virtqueue ring) {
        do {
            ring.disableNotifications();
            while (ring.pop(chain)) {
                Instant now = source.instant();
                chain.write64(now.getEpochSecond() * 1_000_000_000 + now.getNano());
                ring.push(chain, chain.written());
                complete(queue, ring);
            }
        } while (ring.enableNotifications()); // true if a buffer came in between
    }

    @Override
    public VirtioClockState state() {
        return atRest(() -> new VirtioClockState(commonState()));
    }

    @Override
    public void restore(VirtioClockState state) {
        atRest(() -> {
            restoreCommon(state.common());
            return true;
        });
    }
}
