package io.queztl.guests.mirror;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DebianVersionTest {
    @ParameterizedTest
    @CsvSource({
        "6.1.9-1, 6.1.10-1",
        "1.0~rc1, 1.0",
        "1.0~~, 1.0~",
        "1.0, 1.0a",
        "1.0z, 1.0+",
        "9.9, 1:0.1",
        "1.0-4, 1.0-4+deb12u1",
        "1.0-9, 1.0-1-1",
        "1.99999999999999999999, 1.100000000000000000000"
    })
    void olderVersion_sortsFirst(String older, String newer) {
        assertThat(DebianVersion.compare(older, newer)).isNegative();
        assertThat(DebianVersion.compare(newer, older)).isPositive();
    }

    @ParameterizedTest
    @CsvSource({"1.0, 0:1.0", "1.01, 1.1", "1.0, 1.0-0"})
    void otherSpelling_isEqual(String first, String second) {
        assertThat(DebianVersion.compare(first, second)).isZero();
    }
}
