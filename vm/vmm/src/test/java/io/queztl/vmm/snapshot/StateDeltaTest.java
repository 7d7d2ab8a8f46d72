package io.queztl.vmm.snapshot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class StateDeltaTest {
    record Timer(long deadline, @Nullable String owner, List<Long> history) {}

    record LaterTimer(long deadline, @Nullable String owner, List<Long> history, int mode) {}

    private static Timer decode(byte[] bytes, @Nullable Timer earlier) {
        return StateDelta.decode(Timer.class, ByteBuffer.wrap(bytes), earlier);
    }

    @Test
    void delta_omitsUnchangedComponents_andCarriesChangesToDefaults() {
        List<Long> history = LongStream.range(0, 1000).boxed().toList();
        Timer earlier = new Timer(5, "pit", history);
        Timer later = new Timer(0, null, history);

        byte[] delta = StateDelta.encode(later, earlier);

        assertThat(delta.length).isLessThan(40);
        assertThat(decode(delta, earlier)).isEqualTo(later);
    }

    @Test
    void unknownComponent_isRefused_unlessItHasItsDefault() {
        byte[] unused = StateDelta.encode(new LaterTimer(5, "pit", List.of(), 0), null);
        byte[] used = StateDelta.encode(new LaterTimer(5, "pit", List.of(), 2), null);

        assertThat(decode(unused, null)).isEqualTo(new Timer(5, "pit", List.of()));
        assertThatThrownBy(() -> decode(used, null)).hasMessageContaining("does not know 'mode'");
    }

    @Test
    void tooManyValues_areRefused() {
        byte[] bytes =
                StateDelta.encode(
                        new Timer(5, null, LongStream.range(0, 100).boxed().toList()), null);

        assertThatThrownBy(() -> StateReader.read(ByteBuffer.wrap(bytes), 50))
                .hasMessageContaining("too many values");
    }
}
