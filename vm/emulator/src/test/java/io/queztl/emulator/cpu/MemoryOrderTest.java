package io.queztl.emulator.cpu;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class MemoryOrderTest {
    @Test
    void oneVcpu_goesWithoutFences_onX86HostsOnly() {
        assertThat(Shared.keepsOrder(1, "amd64")).isFalse();
        assertThat(Shared.keepsOrder(2, "amd64")).isTrue();
        assertThat(Shared.keepsOrder(1, "aarch64")).isTrue();
        assertThat(Shared.keepsOrder(1, "riscv64")).isTrue();
    }
}
