package io.queztl.machine.bus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class BusTest {
    /** Answers all ones and notes what is asked. */
    private static final class Recorder implements BusDevice {
        final List<String> calls = new ArrayList<>();

        @Override
        public long read(long offset, int size) {
            calls.add("read %d at %d".formatted(size, offset));
            return -1;
        }

        @Override
        public void write(long offset, int size, long value) {
            calls.add("write %d at %d: %x".formatted(size, offset, value));
        }
    }

    private final Bus bus = new Bus();
    private final Recorder device = new Recorder();

    @Test
    void device_isToldOffsetsAndGetsNoMoreBitsThanWereMeant() {
        bus.add(0x100, 0x10, device);
        assertThat(bus.read(0x100, 1)).isEqualTo(0xff);
        assertThat(bus.read(0x10f, 4)).isEqualTo(0xffff_ffffL);
        assertThat(bus.read(0x108, 8)).isEqualTo(-1);
        bus.write(0x104, 2, 0x1234_5678L);
        bus.write(0x108, 8, -2);
        assertThat(device.calls)
                .containsExactly(
                        "read 1 at 0",
                        "read 4 at 15",
                        "read 8 at 8",
                        "write 2 at 4: 5678",
                        "write 8 at 8: fffffffffffffffe");
    }

    @Test
    void addressWithoutADevice_readsAsOnesAndTakesNothing() {
        bus.add(0x100, 0x10, device);
        assertThat(bus.read(0xff, 1)).isEqualTo(0xff);
        assertThat(bus.read(0x110, 2)).isEqualTo(0xffff);
        assertThat(bus.read(-1, 8)).isEqualTo(-1);
        bus.write(0x110, 1, 1);
        assertThat(bus.claims(0x10f)).isTrue();
        assertThat(bus.claims(0x110)).isFalse();
        assertThat(device.calls).isEmpty();
    }

    @Test
    void overlappingRanges_areRefused() {
        bus.add(0x100, 0x10, device);
        bus.add(-0x10, 0x10, device);
        for (long[] range :
                new long[][] {
                    {0x100, 1},
                    {0x10f, 1},
                    {0xff, 2},
                    {0x80, 0x1000},
                    {-1, 1},
                    {-0x20, 0x11},
                    {0, 0}
                }) {
            assertThatThrownBy(() -> bus.add(range[0], range[1], new Recorder()))
                    .as("%x, %x", range[0], range[1])
                    .isInstanceOf(IllegalArgumentException.class);
        }
        bus.add(0xff, 1, new Recorder());
        bus.add(0x110, 1, new Recorder());
        bus.read(0x100, 1);
        assertThat(device.calls).hasSize(1);
    }

    @Test
    void removedDevice_leavesAllItsRanges() {
        Recorder other = new Recorder();
        bus.add(0x100, 0x10, device);
        bus.add(0x200, 0x10, device);
        bus.add(0x300, 0x10, other);
        bus.remove(device);
        assertThat(bus.claims(0x100)).isFalse();
        assertThat(bus.claims(0x200)).isFalse();
        assertThat(bus.claims(0x300)).isTrue();
        bus.add(0x100, 0x10, other);
        bus.read(0x101, 1);
        assertThat(other.calls).containsExactly("read 1 at 1");
    }
}
