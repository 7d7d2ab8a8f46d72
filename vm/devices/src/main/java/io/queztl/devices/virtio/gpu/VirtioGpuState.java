package io.queztl.devices.virtio.gpu;

import io.queztl.devices.screen.Area;
import io.queztl.devices.virtio.HeldChain;
import io.queztl.devices.virtio.VirtioDeviceState;
import io.queztl.machine.state.Bytes;
import java.util.List;
import java.util.SortedMap;
import org.jspecify.annotations.Nullable;

/**
 * A {@link VirtioGpu} at rest.
 *
 * @param common what all VirtIO devices have
 * @param preferred the size that the guest is asked to give its screen
 * @param events those that the driver has not cleared
 * @param resources in the order of their ids
 * @param blobs likewise
 * @param output what is on the screen
 * @param compute null if the device has no capability set
 */
public record VirtioGpuState(
        VirtioDeviceState common,
        Area preferred,
        int events,
        List<Resource2d> resources,
        List<Blob> blobs,
        Output output,
        @Nullable Compute compute) {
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

    /**
     * Guest memory that is shared with the device.
     *
     * @param backing its entries as the guest has sent them
     */
    public record Blob(int id, Bytes backing) {}

    /**
     * The compute contexts.
     *
     * @param sessions the compute service's number for each
     * @param blobs the resource that is attached to each
     * @param exchanges those that wait for a session
     */
    public record Compute(
            SortedMap<Integer, Integer> sessions,
            SortedMap<Integer, Integer> blobs,
            List<Exchange> exchanges) {}

    /** The fields of a request's header that its response repeats. */
    public record Fence(int flags, long id, int context, int ring) {}

    /**
     * A request to pass bytes to a session, and to fetch its reply.
     *
     * @param sent how many of the bytes the session has taken
     * @param send how many there are
     * @param room for the reply
     */
    public record Exchange(HeldChain chain, Fence fence, int sent, int send, int room) {
        Exchange afterSending(int bytes) {
            return new Exchange(chain, fence, sent + bytes, send, room);
        }
    }
}
