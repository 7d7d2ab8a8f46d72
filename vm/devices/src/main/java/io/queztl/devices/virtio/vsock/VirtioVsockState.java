package io.queztl.devices.virtio.vsock;

import io.queztl.devices.virtio.VirtioDeviceState;
import io.queztl.machine.state.Bytes;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The saved state of a {@link VirtioVsock}. Connections to the host's sockets do not survive it: a
 * restored guest is notified that they are gone. Those to the GPU continue.
 *
 * @param common the state common to all VirtIO devices
 * @param guestCid the guest's address
 * @param connectionsLost the guest has yet to be notified that all its connections are gone
 * @param streams the connections to the GPU; null without a GPU
 * @param resets the other connections, which are reset one by one; null without a GPU
 */
public record VirtioVsockState(
        VirtioDeviceState common,
        long guestCid,
        boolean connectionsLost,
        @Nullable List<Stream> streams,
        @Nullable List<Reset> resets) {
    /** A reset that the guest has yet to receive. */
    public record Reset(long hostCid, int hostPort, int guestPort) {}

    /**
     * A connection to a session of the GPU; the components are fields of {@link VsockConnection}.
     *
     * @param buffered what the guest has sent and the session has not taken
     */
    public record Stream(
            int session,
            int guestPort,
            int pending,
            boolean hostDone,
            int guestShutdown,
            Bytes buffered,
            int forwarded,
            int told,
            int sent,
            int peerAlloc,
            int peerForwarded) {}
}
