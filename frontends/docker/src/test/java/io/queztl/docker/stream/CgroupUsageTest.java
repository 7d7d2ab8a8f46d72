package io.queztl.docker.stream;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.linux.UsableMemory;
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

    @Test
    void containerWithoutALimit_hasTheHostsMemory() {
        assertThat(CgroupUsage.parse("1\nmax\n3\n"))
                .isEqualTo(new CgroupUsage(1, UsableMemory.measure().totalBytes(), 2, Map.of()));
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "1\n2\n", "1\nmany\n3\n", "99999999999999999999\n2\n3\n"})
    void malformedTotals_giveNoUsage(String output) {
        assertThat(CgroupUsage.parse(output)).isNull();
    }
}
