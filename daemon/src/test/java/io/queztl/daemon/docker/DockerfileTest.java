package io.queztl.daemon.docker;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.server.control.Json;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DockerfileTest {
    @Test
    void instructions_mayGoOverLines() throws DockerException {
        List<Dockerfile.Instruction> all =
                Dockerfile.read(
                        """
                        # a comment
                        from alpine AS one
                        RUN echo a && \\
                            # within
                            echo b

                        COPY --from=one --chown=1:2 ["a b", "/c"]
                        """);
        assertThat(all)
                .extracting(Dockerfile.Instruction::name)
                .containsExactly("FROM", "RUN", "COPY");
        assertThat(all.get(1).text()).matches("echo a && +echo b");
        assertThat(all.get(2).flags()).isEqualTo(Map.of("from", "one", "chown", "1:2"));
        assertThat(all.get(2).array()).containsExactly("a b", "/c");
    }

    @Test
    void hereDocument_isRefused() {
        assertThatThrownBy(() -> Dockerfile.read("FROM a\nRUN <<EOF\necho\nEOF\n"))
                .hasMessageContaining("BuildKit");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    a $A ${A}b       | a 1 1b
                    ${B:-x} ${A:-x}  | x 1
                    \\$A $Ab          | $A
                    """,
            nullValues = "")
    void variables_arePutIn(String text, String expected) {
        String result = Dockerfile.expanded(text, Map.of("A", "1"));
        assertThat(result.strip()).isEqualTo(expected == null ? "" : expected);
    }

    @Test
    void pairs_haveTwoForms() {
        assertThat(Dockerfile.pairs("A=1 B=\"x y\" C=a\\ b"))
                .isEqualTo(Map.of("A", "1", "B", "x y", "C", "a b"));
        assertThat(Dockerfile.pairs("A b  c")).isEqualTo(Map.of("A", "b  c"));
    }

    @Test
    void labelsOfClients_areAsTheyAre() throws DockerException {
        Map<String, String> labels = Map.of("a b", "1 \"2\" $HOME \\", "c", "");
        String text = Dockerfile.label(labels).text();
        assertThat(Dockerfile.pairs(Dockerfile.expanded(text, Map.of("HOME", "x"))))
                .isEqualTo(labels);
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
                    --retries=0 CMD x                        | at least 1
                    --start=1s CMD x                         | Unknown flag
                    """)
    void healthcheck_isOfTheConfiguration(String text, String expected) throws DockerException {
        StageConfig config = new StageConfig(new Fields(Map.of()));
        Dockerfile.Instruction each = Dockerfile.read("HEALTHCHECK " + text).getFirst();
        try {
            config.apply(each, each.text());
            assertThat(Json.write(config.fields().members().get("Healthcheck")))
                    .isEqualTo(expected);
        } catch (DockerException e) {
            assertThat(e).hasMessageContaining(expected);
        }
    }

    @Test
    void triggers_areForTheNextImageOnly() throws DockerException {
        StageConfig config = new StageConfig(new Fields(Map.of()));
        for (Dockerfile.Instruction each :
                Dockerfile.read("ONBUILD COPY . /x\nONBUILD RUN a \\\n b")) {
            config.apply(each, each.text());
        }
        StageConfig next = new StageConfig(config.fields());
        assertThat(next.triggers()).extracting("name").containsExactly("COPY", "RUN");
        assertThat(next.triggers()).isEmpty();
        Dockerfile.Instruction wrong = Dockerfile.read("ONBUILD FROM x").getFirst();
        assertThatThrownBy(() -> config.apply(wrong, wrong.text()))
                .hasMessageContaining("isn't allowed");
    }
}
