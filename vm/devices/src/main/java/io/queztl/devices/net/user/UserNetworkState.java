package io.queztl.devices.net.user;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The snapshot state of a user-mode network. Connections do not survive a snapshot: after a restore
 * the guest receives resets for them.
 *
 * @param guestMac the guest's MAC address as last seen, 0 if none
 * @param leasedTo the MAC address that has the DHCP lease, 0 if none
 * @param address the leased address; 0 if none was leased, or if it was the only possible one
 * @param names for a guest with restricted destinations, the addresses it has resolved, each
 *     followed by a space and its name
 * @param connections those that the guest considers open
 */
public record UserNetworkState(
        long guestMac,
        long leasedTo,
        int address,
        @Nullable List<String> names,
        @Nullable List<UserConnectionState> connections) {
    /** Earlier snapshots have neither names nor connections. */
    public UserNetworkState {
        names = names == null ? List.of() : List.copyOf(names);
        connections = connections == null ? List.of() : List.copyOf(connections);
    }
}
