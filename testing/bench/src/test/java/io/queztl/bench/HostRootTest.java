package io.queztl.bench;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import org.junit.jupiter.api.Test;

final class HostRootTest {
    @Test
    void lastCpus_ofRangesAndSingleCpus_areAllowedOnes() throws IOException {
        String status = "Cpus_allowed:\t10e\nCpus_allowed_list:\t1-3,8\nMems_allowed:\t1\n";
        assertThat(HostRoot.lastCpus(status, 1)).isEqualTo("8");
        assertThat(HostRoot.lastCpus(status, 2)).isEqualTo("3,8");
        assertThat(HostRoot.lastCpus("Cpus_allowed_list:\t0\n", 2)).isEqualTo("0");
    }
}
