package io.queztl.cluster.group;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

final class CpuWindowTest {
    @Test
    void percent_leavesOutTheWarmUp_andFollowsTheLastSeconds() {
        CpuWindow window = new CpuWindow(0);
        double used = 0;
        for (int second = 1; second <= 40; second++) {
            used += second <= 5 ? 2 : second <= 25 ? 0.5 : 3;
            window.add(second * 1000L, used, 2);
            Double percent = window.percent(second * 1000L);
            if (second < 10) {
                assertThat(percent).isNull();
            } else if (second <= 25) {
                assertThat(percent).isEqualTo(25);
            } else if (second >= 35) {
                assertThat(percent).isEqualTo(100);
            }
        }
        assertThat(window.percent(60_000)).isNull();
    }
}
