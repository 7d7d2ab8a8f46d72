package io.queztl.base.json;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class JsonErrorsTest {
    @ParameterizedTest
    @ValueSource(strings = {"{\n// note\n}", "[\nNaN]", "[1,\n]", "{\n'a':1}", "[\n+1]"})
    void syntaxError_namesThePlaceAndNoParserFeature(String text) {
        assertThatThrownBy(() -> Json.parse(text))
                .hasMessageMatching("syntax error at line 2, column \\d+, near '.*'");
    }

    @ParameterizedTest
    @ValueSource(strings = {"key", "token", "password", "auths", "variables"})
    void syntaxErrorBesideASecret_quotesNothing(String member) {
        assertThatThrownBy(() -> Json.parse("{\"%s\":hunter2}".formatted(member)))
                .hasMessageMatching("syntax error at line 1, column \\d+")
                .hasNoCause();
    }

    @Test
    void valuesPastTheLimit_areRefused() throws Exception {
        assertThat(Json.parse("[1,2]", 3)).isEqualTo(List.of(1L, 2L));
        assertThatThrownBy(() -> Json.parse("[1,2,3]", 3)).hasMessage("it has more than 3 values");
    }

    @Test
    void nestingPastTheLimit_isRefused() throws Exception {
        assertThat(Json.parse("[".repeat(32) + "]".repeat(32))).isInstanceOf(List.class);
        assertThatThrownBy(() -> Json.parse("[".repeat(33)))
                .hasMessage("it is nested deeper than 32 levels");
    }
}
