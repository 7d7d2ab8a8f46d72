package io.queztl.testcontainers;

import java.io.IOException;
import java.net.URI;
import org.jspecify.annotations.Nullable;
import org.testcontainers.dockerclient.DockerClientProviderStrategy;
import org.testcontainers.dockerclient.InvalidConfigurationException;
import org.testcontainers.dockerclient.TransportConfig;
import org.testcontainers.utility.TestcontainersConfiguration;

/**
 * Points Testcontainers at Queztl's Docker engine, and starts the engine if necessary.
 * Testcontainers finds this class with the service loader. {@code DOCKER_HOST} and {@code
 * docker.host} in Testcontainers' configuration file take precedence.
 */
public final class QueztlStrategy extends DockerClientProviderStrategy {
    /**
     * Higher than an installed Docker's: a project with this class on its class path wants Queztl.
     */
    private static final int PRIORITY = 1000;

    /** Cached, since it is requested several times and each lookup starts a process. */
    private @Nullable TransportConfig known;

    /**
     * For the service loader. Testcontainers stores the strategy that has once found Docker, and
     * tries it before all others; so this JVM forgets it.
     */
    public QueztlStrategy() {
        TestcontainersConfiguration.getInstance()
                .getUserProperties()
                .remove("docker.client.strategy");
    }

    @Override
    public String getDescription() {
        return "Queztl";
    }

    @Override
    protected boolean isPersistable() {
        return false; // else projects without this would look for it, too
    }

    @Override
    protected int getPriority() {
        return PRIORITY;
    }

    /** The address of published ports. */
    @Override
    public synchronized String getDockerHostIpAddress() {
        return "127.0.0.1";
    }

    @Override
    public synchronized TransportConfig getTransportConfig() throws InvalidConfigurationException {
        TransportConfig found = known;
        if (found != null) {
            return found;
        }
        try {
            // This is the module's entry point, so it reads the environment.
            URI socket = URI.create(Engine.address(System.getenv()));
            found = TransportConfig.builder().dockerHost(socket).build();
            known = found;
            return found;
        } catch (IOException e) {
            throw new InvalidConfigurationException(
                    "cannot start Queztl's Docker engine: " + e.getMessage(), e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InvalidConfigurationException("interrupted", e);
        }
    }
}
