package io.queztl.docker.container;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.InstanceOfAssertFactories.throwable;

import io.queztl.api.spec.HealthCheck;
import io.queztl.base.CommandException;
import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.http.DockerException;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HealthRequestTest {
    private static final String IMAGE =
            "{\"User\":\"web\",\"Healthcheck\":{\"Test\":[\"CMD\",\"ask\",\"me\"],\"Interval\":2000000000}}";

    private static @Nullable HealthCheck check(String container, String image) throws Exception {
        return HealthRequest.check(
                HealthRequest.parse(JsonObject.of(Json.parse(container)))
                        .or(HealthRequest.parse(JsonObject.of(Json.parse(image)))));
    }

    @Test
    void containerAndImage_sayWhatTheOtherLeavesOut() throws Exception {
        assertThat(check("{\"Healthcheck\":{\"Retries\":7,\"Interval\":0}}", IMAGE))
                .isEqualTo(new HealthCheck(List.of("ask", "me"), "web", 2000, 30_000, 7, 0, 5000));
        assertThat(check("{\"Healthcheck\":{\"Test\":[\"CMD-SHELL\",\"a && b\"]}}", IMAGE))
                .isEqualTo(
                        new HealthCheck(
                                List.of("/bin/sh", "-c", "a && b"),
                                "web",
                                2000,
                                30_000,
                                3,
                                0,
                                5000));
        assertThat(check("{\"Healthcheck\":{\"Test\":[\"NONE\"]}}", IMAGE)).isNull();
        assertThat(check("{}", "{}")).isNull();
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '`',
            textBlock =
                    """
                    {"Test":["ask"]}                   | begins with CMD
                    {"Test":["CMD"]}                   | no command
                    {"Test":["CMD","a"],"Timeout":9}   | Timeout in Healthcheck cannot be less
                    {"Test":["CMD","a"],"Retries":-1}  | cannot be negative
                    {"Test":["CMD","a"],"Interval":"1s"} | whole number
                    """)
    void wrongOne_isASentence(String check, String message) {
        assertThatThrownBy(() -> check("{\"Healthcheck\":%s}".formatted(check), "{}"))
                .extracting(e -> e instanceof CommandException c ? DockerException.of(c) : e)
                .asInstanceOf(throwable(DockerException.class))
                .returns(DockerException.BAD_REQUEST, DockerException::status)
                .hasMessageContaining(message);
    }
}
