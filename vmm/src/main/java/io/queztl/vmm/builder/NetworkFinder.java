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
     * Has the VM join one.
     *
     * @throws IOException with a sentence for the user, without the full stop
     */
    Endpoint join(Membership wanted) throws IOException;
}
