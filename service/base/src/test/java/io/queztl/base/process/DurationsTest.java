package io.queztl.base.process;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class DurationsTest {
    @Test
    void parse_readsWhatGoWrites() {
        assertThat(Durations.parse("1m30s")).isEqualTo(Duration.ofSeconds(90));
        assertThat(Durations.parse("1.5h")).isEqualTo(Duration.ofMinutes(90));
        assertThat(Durations.parse("250ms")).isEqualTo(Duration.ofMillis(250));
        for (String text : new String[] {"", "5", "s", "-1s", "1s x", "1d", "9999999h"}) {
            assertThat(Durations.parse(text)).as(text).isNull();
        }
    }
}
