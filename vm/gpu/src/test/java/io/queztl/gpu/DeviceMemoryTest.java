package io.queztl.gpu;

import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.gpu.device.DeviceMemory;
import io.queztl.gpu.device.Limits;
import io.queztl.testkit.random.Seeds;
import java.lang.foreign.MemorySegment;
import java.util.List;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class DeviceMemoryTest {
    @Test
    void buffers_startAsZerosAndNeverOverlap() {
        Random random = new Random(Seeds.seed("DeviceMemoryTest"));
        TreeMap<Long, Integer> buffers = new TreeMap<>();
        try (DeviceMemory memory = new DeviceMemory(1 << 20)) {
            for (int i = 0; i < 300; i++) {
                int size = 1 + random.nextInt(1 << random.nextInt(19));
                OptionalLong address = memory.allocate(size);
                if (address.isPresent()) {
                    MemorySegment buffer = memory.slice(address.getAsLong(), size);
                    assertThat(buffer.mismatch(MemorySegment.ofArray(new byte[size])))
                            .isEqualTo(-1);
                    buffer.fill((byte) 1);
                    buffers.put(address.getAsLong(), size);
                }
                if (address.isEmpty() || random.nextInt(3) == 0) {
                    long victim = List.copyOf(buffers.keySet()).get(random.nextInt(buffers.size()));
                    assertThat(
                                    memory.slice(
                                                    victim
                                                            + Objects.requireNonNull(
                                                                    buffers.remove(victim))
                                                            - 1,
                                                    1)
                                            .get(JAVA_BYTE, 0))
                            .isOne();
                    memory.free(victim);
                }
            }
            buffers.keySet().forEach(memory::free);
            assertThat(memory.used()).isZero();
            assertThat(memory.allocate(memory.size() - Limits.MARGIN)).hasValue(Limits.MARGIN);
        }
    }

    @Test
    void allocateAt_takesOnlyFreeRangesInside() {
        try (DeviceMemory memory = new DeviceMemory(1 << 20)) {
            assertThat(memory.allocateAt(1 << 19, 1000)).isTrue();
            assertThat(memory.allocateAt((1 << 19) - 128, 129)).isFalse();
            assertThat(memory.allocateAt(0, 1)).isFalse();
            assertThat(memory.allocateAt((1 << 20) - 128, 129)).isFalse();
            assertThat(memory.allocateAt(Long.MAX_VALUE - 127, 256)).isFalse();
            assertThat(memory.allocate(Long.MAX_VALUE)).isEmpty();
        }
    }
}
