package io.queztl.devices.net;

import java.nio.file.Path;
import java.util.List;

/**
 * The hidden network that carries the published ports of one VM in a cluster. Its members are the
 * VM and the link of each node, which ends the clients' connections.
 */
public final class PortNetwork {
    /** Its name, which no other network can have. */
    public static final String NAME = "(ports)";

    /** Its addresses, the same for each VM. */
    public static final Subnet SUBNET = new Subnet(0x0a5b_ff00, 24); // 10.91.255.0

    /** The VM's address, which the guest never sees. */
    public static final int VM = SUBNET.base() + 253;

    /** How many nodes have an address. */
    public static final int MAX_NODES = 250;

    private PortNetwork() {}

    /** The network whose members meet in a folder. */
    public static NamedNetwork in(Path folder) {
        return new NamedNetwork(NAME, folder, SUBNET, SUBNET.base() + 254, false, List.of());
    }

    /** The address from which the clients of a node appear to come. */
    public static int node(int slot) {
        return SUBNET.base() + 1 + slot;
    }
}
