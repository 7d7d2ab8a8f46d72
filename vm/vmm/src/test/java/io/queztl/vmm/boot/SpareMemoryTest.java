package io.queztl.vmm.boot;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.machine.memory.GuestMemory;
import io.queztl.vmm.layout.Layout;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class SpareMemoryTest {
    private static final long PLUGGED = Layout.SPARE_MEMORY + 24;

    @Test
    void pluggedRam_isAnnounced_alsoAfterARestore_andAllOfItForOlderMachines() {
        try (GuestMemory memory = new GuestMemory(4L << 30)) {
            List<Long> ends = new ArrayList<>();
            memory.plugWatcher(ends::add);
            new SpareMemory(memory).announcePlugged();
            memory.write64(PLUGGED, 1L << 30);
            new SpareMemory(memory).write(SpareMemory.ROOM, 4, 2048);
            new SpareMemory(memory).write(SpareMemory.ROOM, 4, 1280);
            new SpareMemory(memory).announcePlugged();
            assertThat(ends).containsExactly(Long.MAX_VALUE, 2L << 30, 2L << 30, 2L << 30);
        }
    }
}
