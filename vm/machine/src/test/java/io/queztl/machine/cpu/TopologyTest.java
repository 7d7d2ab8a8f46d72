package io.queztl.machine.cpu;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class TopologyTest {
    @Test
    void tenNodesOfTen_haveIdsWithGaps() {
        Topology topology = new Topology(100, 10);
        assertThat(topology.apicId(10)).isEqualTo(16);
        assertThat(topology.apicId(99)).isEqualTo(153);
        for (int index = 0; index < 100; index++) {
            assertThat(topology.indexOf(topology.apicId(index))).isEqualTo(index);
        }
        assertThat(IntStream.of(-1, 10, 15, 154, 160).map(topology::indexOf)).containsOnly(-1);
    }

    @Test
    void lastNode_takesTheRestOfRam() {
        Topology topology = new Topology(3, 3);
        long ram = 1 << 30;
        assertThat(
                        IntStream.rangeClosed(0, 3)
                                .mapToLong(node -> topology.memoryStart(node, ram) >> 20))
                .containsExactly(0L, 340L, 680L, 1024L);
    }
}
