package io.queztl.vmm.builder;

import io.queztl.devices.net.Endpoint;
import io.queztl.vmm.config.Membership;
import java.io.IOException;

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
}
