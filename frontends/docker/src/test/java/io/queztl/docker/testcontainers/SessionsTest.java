package io.queztl.docker.testcontainers;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.api.Test;

class SessionsTest {
    @Test
    void containersThatAreReused_areOfAnyTests() {
        assertThat(Sessions.includes("1", Map.of("org.testcontainers.sessionId", "1"))).isTrue();
        assertThat(Sessions.includes("1", Map.of("org.testcontainers.sessionId", "2"))).isFalse();
        assertThat(Sessions.includes("1", Map.of("org.testcontainers.hash", "2"))).isTrue();
    }
}
