package io.queztl.devices.net.migration;

import io.queztl.devices.net.Endpoint;
import io.queztl.devices.net.EndpointState;
import io.queztl.devices.net.user.PortForward;
import java.io.IOException;
import java.util.List;
import java.util.function.Consumer;

/**
 * The named networks of the node that a VM migrates to. An {@link IOException} has an error message
 * for the user, without a final full stop.
 */
public interface TargetNetworks {
    /** Returns a {@linkplain Endpoint#standby standby} for one of the source's endpoints. */
    Endpoint standby(EndpointState source) throws IOException;

    /**
     * Returns those of the ports that the VM's process binds itself.
     *
     * @param joined receives an endpoint that carries the others, if the VM needs a new one
     */
    List<PortForward> ownPorts(List<PortForward> ports, Consumer<Endpoint> joined)
            throws IOException;
}
