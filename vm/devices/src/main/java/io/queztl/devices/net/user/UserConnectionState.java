package io.queztl.devices.net.user;

import io.queztl.devices.net.IpAddress;
import org.jspecify.annotations.Nullable;

/**
 * A guest TCP connection that does not survive a snapshot, recorded so that the guest can be
 * notified: a guest that only waits for data would never learn that the peer is gone.
 *
 * @param guest the guest's address
 * @param guestPort the guest's port
 * @param remote the peer's address
 * @param remotePort the peer's port
 * @param sequence the next sequence number that the guest expects; null if only the guest knows it
 */
public record UserConnectionState(
        String guest, int guestPort, String remote, int remotePort, @Nullable Integer sequence) {
    /**
     * Checks its ends.
     *
     * @throws IllegalArgumentException if they are none
     */
    public UserConnectionState {
        Flow _ = flow(guest, guestPort, remote, remotePort);
    }

    /** Its ends. */
    Flow flow() {
        return flow(guest, guestPort, remote, remotePort);
    }

    private static Flow flow(String guest, int guestPort, String remote, int remotePort) {
        IpAddress from = IpAddress.parse(guest);
        IpAddress to = IpAddress.parse(remote);
        if (from.isV4() != to.isV4()) {
            throw new IllegalArgumentException("a connection from %s to %s".formatted(from, to));
        }
        return new Flow(from, guestPort & 0xffff, to, remotePort & 0xffff);
    }
}
