package io.queztl.linux;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class HostLoadTest {
    @Test
    void freeCpus_areThoseWithoutARunnableThread() {
        assertThat(HostLoad.freeCpus("9.10 8.00 7.50 2/412 7731\n", 2)).hasValue(0);
        assertThat(HostLoad.freeCpus("0.10 0.00 0.00 3/412 7731\n", 2)).hasValue(-1);
        assertThat(HostLoad.freeCpus("0.00 0.00 0.00 0/0 0\n", 2)).isEmpty();
        assertThat(HostLoad.freeCpus("", 2)).isEmpty();
    }
}
