package io.queztl.devices.virtio.gpu;

import io.queztl.devices.screen.Area;
import io.queztl.devices.screen.Screen;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.state.Bytes;
import io.queztl.testkit.state.SnapshotContract;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;

class GpuSnapshotTest extends SnapshotContract<VirtioGpu, VirtioGpuState> {
    private final GuestMemory memory = new GuestMemory(1 << 20);

    @AfterEach
    void close() {
        memory.close();
    }

    @Override
    protected VirtioGpu create() {
        return new VirtioGpu("screen", memory, new Screen(640, 480), null);
    }

    @Override
    protected void use(VirtioGpu gpu) {
        VirtioGpuState fresh = gpu.state();
        Bytes pixels = PixelRuns.pack(new Random(1).ints(64 * 64, 0, 2).toArray());
        Bytes backing =
                Bytes.of(Request.fields(GpuLayout.ENTRY_BYTES).putLong(4096).putInt(4096).array());
        gpu.restore(
                new VirtioGpuState(
                        fresh.common(),
                        fresh.preferred(),
                        0,
                        List.of(new VirtioGpuState.Resource2d(3, 2, 64, 64, pixels, backing)),
                        List.of(new VirtioGpuState.Blob(4, backing)),
                        new VirtioGpuState.Output(
                                3,
                                new Area(1, 2, 30, 40),
                                new VirtioGpuState.Shape(pixels, 5, 6),
                                7,
                                8),
                        null));
        gpu.resize(1024, 768);
    }

    @Override
    protected void change(VirtioGpu gpu) {
        gpu.deviceReset();
        gpu.resize(800, 600);
    }
}
