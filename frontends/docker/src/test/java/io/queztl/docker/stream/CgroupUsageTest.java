package io.queztl.docker.stream;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class CgroupUsageTest {
    @Test
    void output_isReadWithoutTheScriptAndMalformedDetails() {
        assertThat(CgroupUsage.parse("10\n20\n3\ninactive_file 4\nanon -1\n\"x\" 5\n"))
                .isEqualTo(new CgroupUsage(10, 20, 2, Map.of("inactive_file", 4L)));
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "1\n2\n", "1\nmax\n3\n", "99999999999999999999\n2\n3\n"})
    void malformedTotals_giveNoUsage(String output) {
        assertThat(CgroupUsage.parse(output)).isNull();
    }
}
