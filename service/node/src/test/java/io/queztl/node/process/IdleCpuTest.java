package io.queztl.node.process;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class IdleCpuTest {
    @Test
    void cpu_isIdle_ifFewerOtherThreadsCanRunThanThereAreCpus() {
        assertThat(IdleCpu.isIdle("9.10 8.00 7.50 2/412 7731\n", 2)).isTrue();
        assertThat(IdleCpu.isIdle("0.10 0.00 0.00 3/412 7731\n", 2)).isFalse();
        assertThat(IdleCpu.isIdle("", 2)).isTrue();
    }
}
