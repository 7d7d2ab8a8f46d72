package io.queztl.devices.virtio.gpu;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.devices.screen.Area;
import io.queztl.devices.screen.Screen;
import io.queztl.devices.virtio.VirtioDevice;
import io.queztl.devices.virtio.VirtioDeviceFixture;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.testkit.virtio.VirtqueueDriver.Buffer;
import java.nio.ByteBuffer;
import java.util.List;

/** A GPU, and a driver that sends it requests whose fields are given as 32-bit words. */
abstract class GpuFixture extends VirtioDeviceFixture {
    static final long RESPONSE = DATA + 0x1000;

    /** Two pieces of backing, the second one below the first; the first ends within a pixel. */
    static final int FIRST = (int) DATA + 0x2_0000;

    static final int FIRST_BYTES = 1002;
    static final int SECOND = (int) DATA + 0x1_0000;
    static final int SECOND_BYTES = 0x8000;

    final Screen screen = new Screen(800, 600);
    final EchoService compute = new EchoService();

    @Override
    protected VirtioDevice create(GuestMemory ram) {
        return new VirtioGpu("screen", ram, screen, compute);
    }

    final VirtioGpu gpu() {
        return (VirtioGpu) device;
    }

    /** Makes a fenced request available; its response is written to {@code response}. */
    final void post(long response, int context, int type, int... words) {
        long request = response + 0x800;
        ByteBuffer bytes = Request.fields(GpuLayout.HEADER_BYTES + 4 * words.length);
        bytes.putInt(type).putInt(GpuLayout.FLAG_FENCE).putLong(77).putInt(context).putInt(0);
        bytes.asIntBuffer().put(words);
        memory.write(request, bytes.array());
        int queue = type >> 8 == GpuLayout.UPDATE_CURSOR >> 8 ? 1 : 0;
        queues[queue].add(
                List.of(
                        new Buffer(request, bytes.capacity(), false),
                        new Buffer(response, 0x800, true)));
        registers.notifyQueue(queue);
    }

    /** Sends a request, and returns the type of its response. */
    final int ask(int context, int type, int... words) throws InterruptedException {
        post(RESPONSE, context, type, words);
        await(type >> 8 == GpuLayout.UPDATE_CURSOR >> 8 ? 1 : 0);
        assertThat(memory.read64(RESPONSE + 8)).as("fence").isEqualTo(77);
        return memory.read32(RESPONSE);
    }

    final void ok(int type, int... words) throws InterruptedException {
        assertThat(ask(1, type, words))
                .as(String.valueOf(device.lastError()))
                .isEqualTo(GpuLayout.OK);
    }

    /** The address of a byte of the backing. */
    static long backing(int offset) {
        return offset < FIRST_BYTES ? FIRST + offset : SECOND + offset - FIRST_BYTES;
    }

    /** Creates a resource of 64 by 64 pixels whose bytes are, in order, x, y, 3 and 255. */
    final void createPattern(int id, int format) throws InterruptedException {
        for (int i = 0; i < 64 * 64 * 4; i++) {
            memory.write8(backing(i), new int[] {i / 4 % 64, i / 256, 3, 255}[i % 4]);
        }
        ok(GpuLayout.CREATE_2D, id, format, 64, 64);
        ok(GpuLayout.ATTACH_BACKING, id, 2, FIRST, 0, FIRST_BYTES, 0, SECOND, 0, SECOND_BYTES, 0);
        ok(GpuLayout.TRANSFER_TO_HOST_2D, 0, 0, 64, 64, 0, 0, id, 0);
    }

    final int pixel(int x, int y) {
        return screen.read(new Area(x, y, 1, 1), true).pixels()[0] & 0xff_ffff;
    }
}
