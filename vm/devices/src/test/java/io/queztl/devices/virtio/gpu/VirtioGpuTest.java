package io.queztl.devices.virtio.gpu;

import io.queztl.devices.screen.Screen;
import io.queztl.devices.virtio.VirtioDevice;
import io.queztl.devices.virtio.VirtioDeviceContract;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.testkit.virtio.VirtqueueDriver.Buffer;
import java.util.List;

class VirtioGpuTest extends VirtioDeviceContract {
    @Override
    protected VirtioDevice create(GuestMemory ram) {
        return new VirtioGpu("screen", ram, new Screen(640, 480), new EchoService());
    }

    @Override
    protected List<Buffer> request() {
        memory.write32(DATA, GpuLayout.GET_DISPLAY_INFO);
        return List.of(
                new Buffer(DATA, GpuLayout.HEADER_BYTES, false), new Buffer(DATA + 64, 512, true));
    }
}
