package io.queztl.api.spec;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What {@code queztl run -d} makes of its options and of an image. */
class HealthCheckSpecTest {
    private static final String SAYS =
            """
            "Healthcheck":{"Test":["CMD-SHELL","ask me"],"Interval":2000000000,"StartPeriod":1000000000}\
            """;

    private static HealthCheckSpec image(String config) throws IOException {
        String document =
                "{\"os\":\"linux\",\"architecture\":\"amd64\",\"config\":{%s}}".formatted(config);
        return ImageConfig.parse(document.getBytes(StandardCharsets.UTF_8)).health();
    }

    private static @Nullable HealthCheck with(HealthCheckSpec options, String config)
            throws IOException {
        return options.or(image(config)).check();
    }

    private static HealthCheckSpec options(List<String> test, String user, long retries) {
        return new HealthCheckSpec(test, List.of(), user, 0, 0, 0, 0, retries);
    }

    @Test
    void image_saysWhatOptionsLeaveOut() throws IOException {
        List<String> line = List.of("/bin/sh", "-c", "ask me");
        assertThat(with(HealthCheckSpec.NONE, SAYS))
                .isEqualTo(new HealthCheck(line, "", 2000, 30_000, 3, 1000, 5000));
        assertThat(with(options(List.of(), "root", 7), "\"User\":\"web\"," + SAYS))
                .isEqualTo(new HealthCheck(line, "root", 2000, 30_000, 7, 1000, 5000));
        assertThat(
                        with(
                                options(List.of("CMD-SHELL", "a && b"), "", 0),
                                "\"User\":\"web\",\"Shell\":[\"/bin/bash\",\"-c\"]," + SAYS))
                .isEqualTo(
                        new HealthCheck(
                                List.of("/bin/bash", "-c", "a && b"),
                                "web",
                                2000,
                                30_000,
                                3,
                                1000,
                                5000));
        assertThat(with(options(List.of(), "", 7), "\"User\":\"web\"")).isNull();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "\"Healthcheck\":{\"Test\":[\"NONE\"]}",
                "\"Healthcheck\":{\"Test\":[]}",
                "\"Healthcheck\":{\"Test\":[\"ask\"]}",
                "\"Healthcheck\":{\"Test\":[\"CMD\"]}",
                "\"Healthcheck\":{\"Test\":[\"CMD\",\"a\"],\"Interval\":9}",
                "\"Healthcheck\":[7]",
            })
    void image_thatMakesNoSenseOfIt_runsWithout(String config) throws IOException {
        assertThat(image(config).check()).isNull();
    }
}
