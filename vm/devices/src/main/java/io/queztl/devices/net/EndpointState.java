package io.queztl.devices.net;

import java.util.List;
import java.util.Map;

/**
 * What the target of a migration needs to take the place of an {@link Endpoint}.
 *
 * @param network the network's name
 * @param address by which the other members know the VM
 * @param names by which they find it, and its extra addresses ({@link NetworkMember#words})
 * @param links names by which this VM alone finds others
 * @param open its TCP connections with them
 * @param lost connections from before a restore that the guest still considers open
 */
public record EndpointState(
        String network,
        int address,
        List<String> names,
        Map<String, String> links,
        List<VmConnection> open,
        List<VmConnection> lost) {
    /** Copies the collections. */
    public EndpointState {
        names = List.copyOf(names);
        links = Map.copyOf(links);
        open = List.copyOf(open);
        lost = List.copyOf(lost);
    }
}
