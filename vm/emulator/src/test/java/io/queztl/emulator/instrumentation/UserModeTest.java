package io.queztl.emulator.instrumentation;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

final class UserModeTest {
    private final UserMode counted = new UserMode();

    private void stretch(long length, long... pages) {
        boolean samples = counted.runs(true, 5);
        for (long page : pages) {
            counted.touches(page);
        }
        assertThat(counted.runs(false, 5 + length)).isFalse();
        assertThat(samples).isEqualTo(counted.sampled[0] + counted.sampled[2] > before);
        before = counted.sampled[0] + counted.sampled[2];
    }

    private long before;

    @Test
    void stretches_areCountedByLength_andOneOf64ByPages() {
        for (int i = 0; i < 63; i++) {
            stretch(999, 0x1000);
        }
        stretch(10_000, 0x1000, 0x2000, 0x1000);
        stretch(5_000_000);
        assertThat(counted.stretches).containsExactly(63, 0, 1, 0, 1);
        assertThat(counted.instructions).containsExactly(63 * 999, 0, 10_000, 0, 5_000_000);
        assertThat(counted.sampled).containsExactly(0, 0, 1, 0, 0);
        assertThat(counted.pages).containsExactly(0, 0, 2, 0, 0);
    }

    @Test
    void whatTheKernelTouches_doesNotCount() {
        assertThat(counted.runs(false, 7)).isFalse();
        counted.touches(0x1000);
        assertThat(counted.stretches).containsOnly(0);
        assertThat(counted.pages).containsOnly(0);
    }
}
