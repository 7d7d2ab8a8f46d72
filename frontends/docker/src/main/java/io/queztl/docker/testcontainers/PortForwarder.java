package io.queztl.docker.testcontainers;

import io.queztl.api.control.Operation;
import io.queztl.api.spec.HostGateway;
import io.queztl.base.CommandException;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.container.Container;
import io.queztl.docker.container.Containers;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.ssh.SshForwarder;
import io.queztl.linux.Log;
import java.io.IOException;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The built-in replacement for {@code testcontainers/sshd}. Tests expose host ports by SSH remote
 * forwarding; containers of the same session reach these ports, and no others, at their gateway.
 */
final class PortForwarder implements BuiltinContainer {
    private static final String PASSWORD = "PASSWORD=";

    private final String password;
    private final String session;
    private final Containers containers;
    // guarded by this
    private @Nullable SshForwarder server;
    private Map<String, Integer> ports = Map.of();

    /**
     * @param request the request that created the container
     */
    PortForwarder(JsonObject request, Containers containers) throws DockerException {
        this.containers = containers;
        session = BuiltinContainers.session(request.strings("Labels"));
        password =
                request.textOrTexts("Env").stream()
                        .filter(each -> each.startsWith(PASSWORD))
                        .map(each -> each.substring(PASSWORD.length()))
                        .findFirst()
                        .orElse("");
        if (password.isEmpty() || session.isEmpty()) {
            throw new DockerException(
                    DockerException.BAD_REQUEST,
                    "cannot create the built-in testcontainers/sshd: it needs the variable PASSWORD and a session label.");
        }
    }

    @Override
    public synchronized int port() {
        return server == null ? 0 : server.port();
    }

    @Override
    public synchronized void start() throws IOException {
        if (server == null) {
            server = SshForwarder.start(password, this::expose);
        }
    }

    private void expose(Map<Integer, Integer> exposed) {
        Map<String, Integer> now = new TreeMap<>();
        exposed.forEach((port, here) -> now.put(String.valueOf(port), here));
        synchronized (this) {
            ports = now;
        }
        try {
            containers.list().forEach(this::send);
        } catch (IOException e) {
            Log.warn(
                    PortForwarder.class,
                    "cannot list the containers that need the host's exposed ports",
                    e,
                    "running ones cannot reach the new ports; restart them");
        }
    }

    /** Sends the exposed ports to a container if it belongs to this session. */
    void send(Container container) {
        Map<String, Integer> now;
        synchronized (this) {
            now = ports;
        }
        try {
            boolean asks =
                    container.host().textOrTexts("ExtraHosts").stream()
                            .anyMatch(each -> each.endsWith(":" + HostGateway.CLOSED));
            if (!asks
                    || !BuiltinContainers.isOf(session, container.labels())
                    || !container.vm().running()) {
                return;
            }
            containers.node().call(container.id(), new Operation.HostPorts(now));
        } catch (CommandException e) {
            if (container.vm().running()) {
                container
                        .vm()
                        .warn(
                                PortForwarder.class,
                                "cannot forward the host's exposed ports",
                                e,
                                "the container cannot reach them; restart it");
            } else {
                Log.debug(PortForwarder.class, "ports for a container", e);
            }
        }
    }

    @Override
    public void close() {
        SshForwarder served;
        synchronized (this) {
            served = server;
        }
        if (served != null) {
            served.close();
        }
    }
}
