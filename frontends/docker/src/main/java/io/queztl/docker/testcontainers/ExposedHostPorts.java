package io.queztl.docker.testcontainers;

import io.queztl.api.control.Operation;
import io.queztl.base.CommandException;
import io.queztl.docker.container.Container;
import io.queztl.docker.container.Containers;
import io.queztl.docker.container.ExtraHosts;
import io.queztl.linux.Log;
import java.io.IOException;
import java.util.Collection;
import java.util.Map;
import java.util.TreeMap;

/** Tells containers which ports of the host the {@link PortForwarder}s of their session expose. */
final class ExposedHostPorts {
    private final Containers containers;
    private final Collection<BuiltinContainer> builtins;

    /**
     * Creates the sender.
     *
     * @param builtins a live view
     */
    ExposedHostPorts(Containers containers, Collection<BuiltinContainer> builtins) {
        this.containers = containers;
        this.builtins = builtins;
    }

    void sendToAll() {
        try {
            containers.list().forEach(this::send);
        } catch (IOException e) {
            Log.warn(
                    ExposedHostPorts.class,
                    "cannot list the containers that need the host's exposed ports",
                    e,
                    "running ones cannot reach the new ports; restart them");
        }
    }

    void send(Container container) {
        try {
            if (ExtraHosts.nameBuiltIn(container) && container.vm().running()) {
                sendLatest(container);
            }
        } catch (CommandException e) {
            if (container.vm().running()) {
                container
                        .vm()
                        .warn(
                                ExposedHostPorts.class,
                                "cannot forward the host's exposed ports",
                                e,
                                "the container cannot reach them; restart it");
            } else {
                Log.debug(ExposedHostPorts.class, "ports for a container", e);
            }
        }
    }

    /** The clients for Go and Rust start one forwarder for each container. */
    private synchronized void sendLatest(Container container) {
        Map<String, Integer> ports = new TreeMap<>();
        for (BuiltinContainer each : builtins) {
            if (each.service() instanceof PortForwarder forwarder
                    && Sessions.includes(Sessions.of(each.labels()), container.labels())) {
                forwarder.ports().forEach((port, here) -> ports.put(String.valueOf(port), here));
            }
        }
        containers.node().call(container.id(), new Operation.HostPorts(ports));
    }
}
