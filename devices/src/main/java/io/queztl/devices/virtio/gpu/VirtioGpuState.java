package io.queztl.devices.virtio.gpu;

import io.queztl.devices.screen.Area;
import io.queztl.devices.virtio.VirtioDeviceState;
import io.queztl.machine.state.Bytes;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A {@link VirtioGpu} at rest.
 *
 * @param common what all VirtIO devices have
 * @param preferred the size that the guest is asked to give its screen
 * @param events those that the driver has not cleared
 * @param resources in the order of their ids
 * @param output what is on the screen
 */
public record VirtioGpuState(
        VirtioDeviceState common,
        Area preferred,
        int events,
        List<Resource2d> resources,
        Output output) {
    /**
     * A picture of the guest's.
     *
     * @param format of the pixels in its backing
     * @param pixels {@code 0xAARRGGBB}, packed in runs
     * @param backing its entries as the guest has sent them; null if it has none
     */
    public record Resource2d(
            int id, int format, int width, int height, Bytes pixels, @Nullable Bytes backing) {}

    /**
     * The scanout.
     *
     * @param resource 0 if it is off
     * @param area of the resource
     * @param cursor null if it is hidden
     */
    public record Output(
            int resource, Area area, @Nullable Shape cursor, int cursorX, int cursorY) {}

    /**
     * The shape of the cursor.
     *
     * @param pixels 64 by 64, packed in runs
     */
    public record Shape(Bytes pixels, int hotX, int hotY) {}
}
