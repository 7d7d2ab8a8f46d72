package io.queztl.devices.virtio.clock;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.devices.virtio.VirtioDevice;
import io.queztl.devices.virtio.VirtioDeviceContract;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.testkit.virtio.VirtqueueDriver.Buffer;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The example of docs/inside/add-a-device.md works. */
class VirtioClockTest extends VirtioDeviceContract {
    @Override
    protected VirtioDevice create(GuestMemory ram) {
        return new VirtioClock("clock", ram, InstantSource.fixed(Instant.ofEpochSecond(5, 7)));
    }

    @Override
    protected List<Buffer> request() {
        return List.of(new Buffer(DATA, 8, true)); // 8 bytes for the device to write
    }

    @Test
    void buffer_getsTheTime() throws Exception {
        start(0);
        queues[0].add(request());
        registers.notifyQueue(0);
        assertThat(await(0).written()).isEqualTo(8);
        assertThat(memory.read64(DATA)).isEqualTo(5_000_000_007L);
    }
}
