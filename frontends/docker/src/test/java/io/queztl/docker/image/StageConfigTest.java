package io.queztl.docker.image;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.http.DockerException;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class StageConfigTest {
    private static StageConfig changed(JsonObject base, String instructions)
            throws DockerException {
        StageConfig config = new StageConfig(base);
        config.change(instructions);
        return config;
    }

    private static StageConfig changed(String instructions) throws DockerException {
        return changed(new JsonObject(Map.of()), instructions);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '`',
            textBlock =
                    """
                    CMD curl x                               | {"Test":["CMD-SHELL","curl x"]}
                    cmd ["a", "b c"]                         | {"Test":["CMD","a","b c"]}
                    --interval=1m30s --retries=2 CMD x       | {"Test":["CMD-SHELL","x"],"Interval":90000000000,"Retries":2}
                    --timeout=1.5s --start-period=250ms CMD x | {"Test":["CMD-SHELL","x"],"Timeout":1500000000,"StartPeriod":250000000}
                    NONE                                     | {"Test":["NONE"]}
                    x                                        | Unknown type
                    --interval=5 CMD x                       | takes a time
                    --interval=1ns CMD x                     | less than 1ms
                    --retries=-1 CMD x                       | not negative
                    --start=1s CMD x                         | Unknown flag
                    """)
    void healthcheck_isOfTheConfiguration(String text, String expected) {
        try {
            assertThat(
                            Json.write(
                                    changed("HEALTHCHECK " + text)
                                            .fields()
                                            .members()
                                            .get("Healthcheck")))
                    .isEqualTo(expected);
        } catch (DockerException e) {
            assertThat(e).hasMessageContaining(expected);
        }
    }

    @Test
    void entrypoint_clearsOnlyAnInheritedCommand() throws DockerException {
        JsonObject own = changed("CMD [\"a\"]\nENTRYPOINT [\"b\"]").fields();
        assertThat(own.textOrTexts("Cmd")).containsExactly("a");
        assertThat(changed(own, "ENTRYPOINT c").fields().textOrTexts("Cmd")).isEmpty();
    }

    @Test
    void changes_seeTheEnvironmentBeforeEachInstruction() throws DockerException {
        StageConfig config =
                changed(
                        changed("ENV A=1").fields(),
                        "ENV A=2 B=$A\nWORKDIR \"/x $A\"\nWORKDIR ../y$B");
        assertThat(config.fields().textOrTexts("Env")).containsExactly("A=2", "B=1");
        assertThat(config.text("WorkingDir")).isEqualTo("/y1");
    }

    @Test
    void triggers_areForTheNextImageOnly() throws DockerException {
        StageConfig next =
                new StageConfig(
                        changed("ONBUILD COPY <<A /x\ntext\nA\nONBUILD RUN a \\\n b").fields());
        assertThat(next.triggers()).extracting("name").containsExactly("COPY", "RUN");
        assertThat(next.triggers()).isEmpty();
    }

    @Test
    void growingValues_meetALimit() {
        assertThatThrownBy(() -> changed("ENV A=x\n" + "ENV A=$A$A\n".repeat(24)))
                .hasMessageContaining("limit of 131072");
        StringBuilder many = new StringBuilder("ENV A=x\n" + "ENV A=$A$A\n".repeat(17));
        for (int i = 0; i < 16; i++) {
            many.append("LABEL l").append(i).append("=$A\n");
        }
        assertThatThrownBy(() -> changed(many.toString())).hasMessageContaining("limit of 2 MiB");
    }
}
