package io.queztl.base.process;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class ServiceLoopTest {
    @Test
    void failingStep_isRepeatedAndReportedOnce() {
        List<String> log = new ArrayList<>();
        AtomicInteger steps = new AtomicInteger();
        ServiceLoop.run(
                "counting",
                log::add,
                () -> {
                    if (steps.incrementAndGet() < 3) {
                        throw new IllegalStateException("broken: .part12345" + steps);
                    }
                    return false;
                });
        assertThat(steps).hasValue(3);
        assertThat(log).singleElement().asString().startsWith("counting failed").contains("broken");
    }
}
