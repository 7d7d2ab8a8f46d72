package io.queztl.api.migration;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.spec.AcceleratorChoice;
import io.queztl.base.QueztlVersion;
import java.util.List;
import org.junit.jupiter.api.Test;

class RunnerDescriptionTest {
    private static RunnerDescription runner(String version) {
        List<String> none = List.of();
        TargetCheck needs = new TargetCheck(1, AcceleratorChoice.SOFTWARE, none, 1, 1, false);
        return new RunnerDescription(
                "db", version, "", needs, 1, 1, none, none, none, none, List.of(), null, none);
    }

    @Test
    void runnerFromBeforeThePreviousRelease_doesNotMigrate() {
        runner(QueztlVersion.PREVIOUS).requireMigratable(true);
        assertThatThrownBy(() -> runner("0.1.0-SNAPSHOT").requireMigratable(true))
                .hasMessageContainingAll("runs Queztl 0.1.0-SNAPSHOT", "run 'queztl restart db'.");
    }
}
