package io.queztl.api.task;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class WarningsTest {
    @Test
    void warning_hasTheFormOfEarlierReleases() {
        List<String> lines = new ArrayList<>();
        Warnings.to(lines::add).accept("folder /srv is left out");
        assertThat(lines).containsExactly("queztl: warning: folder /srv is left out.");
        assertThat(Warnings.in(lines.getFirst())).isEqualTo("folder /srv is left out.");
    }

    @Test
    void warningAmongSteps_isFound() {
        assertThat(Warnings.in("warning: using no login")).isEqualTo("using no login");
        assertThat(Warnings.in("queztl: warning: using no login ...")).isEqualTo("using no login");
        assertThat(Warnings.in("queztl: pulling warning: 1 ...")).isNull();
    }
}
