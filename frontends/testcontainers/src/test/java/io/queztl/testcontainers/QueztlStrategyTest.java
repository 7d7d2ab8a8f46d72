package io.queztl.testcontainers;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ServiceLoader;
import org.junit.jupiter.api.Test;
import org.testcontainers.dockerclient.DockerClientProviderStrategy;
import org.testcontainers.utility.TestcontainersConfiguration;

class QueztlStrategyTest {
    /** Testcontainers loads all strategies, and then asks for the stored one. */
    @Test
    void storedStrategy_isNotTriedFirst() {
        TestcontainersConfiguration settings = TestcontainersConfiguration.getInstance();
        String docker = "org.testcontainers.dockerclient.UnixSocketClientProviderStrategy";
        settings.getUserProperties().setProperty("docker.client.strategy", docker);
        assertThat(settings.getDockerClientStrategyClassName()).isEqualTo(docker);

        assertThat(ServiceLoader.load(DockerClientProviderStrategy.class))
                .anyMatch(QueztlStrategy.class::isInstance);

        assertThat(settings.getDockerClientStrategyClassName()).isNotEqualTo(docker);
    }
}
