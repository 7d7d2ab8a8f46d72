package io.queztl.docker.dockerfile;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class StageTest {
    private static final String FILE =
            """
            ARG BASE
            FROM image AS base
            FROM later AS unused
            FROM base AS Tools
            FROM image
            FROM image AS data
            FROM $BASE AS later
            COPY --from=3 a b
            RUN --mount=type=cache,target=/c --mount=from=data,target=/d true
            """;

    @ParameterizedTest
    @CsvSource({
        "5, '', base tools 3 data later",
        "5, TOOLS, 3 data later",
        "1, '', unused",
        "2, '', base tools"
    })
    void target_needsOnlyWhatItUses(int target, String replaced, String expected) {
        List<Stage> all = Stage.split(Dockerfile.read(FILE));
        Lexer global = new Lexer('\\', Map.of("BASE", "TOOLS")::get, new Budget());
        assertThat(all.get(target).withDependencies(all, global, replaced::equals))
                .extracting(Stage::name)
                .containsExactly(expected.split(" "));
    }
}
