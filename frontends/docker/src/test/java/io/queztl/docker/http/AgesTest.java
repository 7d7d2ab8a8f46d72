package io.queztl.docker.http;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.Test;

class AgesTest {
    @Test
    void time_readsWhatClientsWrite() {
        Instant then = Instant.parse("2024-05-06T07:08:09Z");
        assertThat(Ages.time("1714979289")).isEqualTo(then);
        assertThat(Ages.time("1714979289.5")).isEqualTo(then.plusMillis(500));
        assertThat(Ages.time("2024-05-06T07:08:09Z")).isEqualTo(then);
        assertThat(Ages.time("2024-05-06T09:08:09+02:00")).isEqualTo(then);
        assertThat(Ages.time("2024-05-06T07:08:09")).isNotNull();
        assertThat(Ages.time("2024-05-06")).isNotNull();
        assertThat(Ages.time("24h"))
                .isBetween(Instant.now().minus(Duration.ofHours(25)), Instant.now());
        assertThat(Ages.time("yesterday")).isNull();
        assertThat(Ages.time("")).isNull();
    }
}
