package io.queztl.vmm.builder;

import io.queztl.devices.net.Endpoint;
import io.queztl.devices.net.EndpointState;
import io.queztl.devices.net.PublishedPort;
import io.queztl.vmm.config.Membership;
import java.io.IOException;
import java.util.List;

/** Knows the named networks that a configuration speaks of. */
@FunctionalInterface
public interface NetworkFinder {
    /** For a VM that is in none. */
    NetworkFinder NONE =
            wanted -> {
                throw new IOException("network '%s' not found".formatted(wanted.network()));
            };

    /**
     * Joins the VM to a network.
     *
     * @throws IOException with an error message for the user, without a final full stop
     */
    Endpoint join(Membership wanted) throws IOException;

    /**
     * Joins the target of a migration to a network of the source; see {@link Endpoint#standby}.
     *
     * @throws IOException as for {@link #join}
     */
    default Endpoint standby(EndpointState source) throws IOException {
        throw new IOException("network '%s' not found".formatted(source.network()));
    }

    /** The ports that a cluster publishes for the VM, which its process must not bind. */
    default List<PublishedPort> clusterPorts() {
        return List.of();
    }

    /** Whether the VM is a member of a group, and must {@link #joinPorts} for its clients. */
    default boolean isBalanced() {
        return false;
    }

    /**
     * Joins the VM to the network that carries its {@link #clusterPorts}.
     *
     * @throws IOException as for {@link #join}
     */
    default Endpoint joinPorts() throws IOException {
        throw new IOException("the VM is not in a cluster");
    }
}
