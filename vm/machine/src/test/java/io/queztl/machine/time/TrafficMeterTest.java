package io.queztl.machine.time;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class TrafficMeterTest {
    @Test
    void pieces_areCountedByTheirTime() {
        TrafficMeter meter = new TrafficMeter();
        long now = System.nanoTime();
        meter.add(now, 5);
        meter.add(now - 20_000_000_000L, 7);
        TrafficMeter.Traffic traffic = meter.traffic();
        assertThat(traffic.bytes()).isEqualTo(12);
        assertThat(traffic.nanos()).isGreaterThanOrEqualTo(20_000_000_000L);
        assertThat(traffic.counts()).hasSize(TrafficMeter.BOUNDS.size() + 1);
        assertThat(traffic.counts().getLast()).isEqualTo(1);
        assertThat(traffic.counts().stream().mapToLong(Long::longValue).sum()).isEqualTo(2);
    }
}
