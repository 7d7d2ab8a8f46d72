package io.queztl.base;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class QueztlVersionTest {
    @Test
    void onlyVersionsBeforeThePreviousRelease_areTooOld() {
        String previous = QueztlVersion.PREVIOUS;
        assertThat(new String[] {"0.1.0-SNAPSHOT", "0.4.10+1a2b3c4d"})
                .allMatch(QueztlVersion::isTooOld);
        assertThat(
                        new String[] {
                            previous,
                            previous + "+1a2b3c4d.dirty",
                            QueztlVersion.TEXT,
                            "0.100.0",
                            "10.0.0"
                        })
                .noneMatch(QueztlVersion::isTooOld);
    }
}
