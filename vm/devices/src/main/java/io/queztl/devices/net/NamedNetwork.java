package io.queztl.devices.net;

import java.nio.file.Path;
import java.util.List;

/**
 * A network between VMs of one user, as each of them has to know it.
 *
 * @param name what people call it
 * @param folder where its members meet, as for a switch
 * @param subnet its addresses
 * @param gateway one of them, by which each member reaches its own gateway
 * @param internal nothing outside can be reached
 * @param others addresses of other networks of this kind, which are nowhere else either
 */
public record NamedNetwork(
        String name,
        Path folder,
        Subnet subnet,
        int gateway,
        boolean internal,
        List<Subnet> others) {
    /** Copies the list. */
    public NamedNetwork {
        others = List.copyOf(others);
    }

    /** Whether a member can have an address. */
    public boolean isMember(int address) {
        return subnet.hosts(address) && address != gateway;
    }

    /** Whether an address is a multicast or broadcast address. */
    public boolean isGroup(int address) {
        return address >>> 28 == 0xe || address == -1 || address == subnet.broadcast();
    }
}
