package io.queztl.devices.power;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class GenerationIdTest {
    private int events;
    private final GenerationId id = new GenerationId(() -> events++);

    @Test
    void read_isTheSameHoweverItIsRead() {
        long first = id.read(0, 8);
        long second = id.read(8, 8);
        assertThat(first).isNotZero().isNotEqualTo(second);
        id.write(0, 8, 0);
        assertThat(id.read(0, 8)).isEqualTo(first);
        assertThat(id.read(4, 4)).isEqualTo(first >>> 32);
        assertThat(id.read(15, 1)).isEqualTo(second >>> 56);
        assertThat(id.read(12, 8)).isEqualTo(second >>> 32);
    }

    @Test
    void renew_isAnotherOne_andTold() {
        long first = id.read(0, 8);
        id.renew();
        assertThat(events).isEqualTo(1);
        assertThat(id.read(0, 8)).isNotEqualTo(first);
    }
}
