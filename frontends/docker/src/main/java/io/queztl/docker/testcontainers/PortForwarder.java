package io.queztl.docker.testcontainers;

import io.queztl.docker.ssh.SshForwarder;
import java.io.IOException;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The built-in replacement for {@code testcontainers/sshd}. Tests expose host ports by SSH remote
 * forwarding; containers of the same session reach these ports, and no others, at their gateway.
 */
final class PortForwarder implements BuiltinService {
    private final String password;
    private final Runnable changed;

    private volatile @Nullable SshForwarder server;
    private volatile Map<Integer, Integer> ports = Map.of();
    private volatile boolean paused;

    /**
     * Creates the service.
     *
     * @param changed is run after each change of {@link #ports}
     */
    PortForwarder(String password, Runnable changed) {
        this.password = password;
        this.changed = changed;
    }

    /** Returns the exposed ports, each with the port of 127.0.0.1 that leads to it. */
    Map<Integer, Integer> ports() {
        return paused ? Map.of() : ports;
    }

    @Override
    public int port() {
        return server instanceof SshForwarder running ? running.port() : 0;
    }

    @Override
    public void start() throws IOException {
        server =
                SshForwarder.start(
                        password,
                        exposed -> {
                            ports = exposed;
                            changed.run();
                        });
    }

    @Override
    public void pause(boolean value) {
        paused = value;
        changed.run();
    }

    @Override
    public void close() {
        if (server instanceof SshForwarder running) {
            running.close();
        }
    }
}
