package io.queztl.vmm.snapshot;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.devices.screen.Area;
import io.queztl.devices.screen.Screen;
import io.queztl.devices.virtio.gpu.VirtioGpu;
import io.queztl.devices.virtio.gpu.VirtioGpuState;
import io.queztl.machine.memory.GuestMemory;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import org.junit.jupiter.api.Test;

/** The state of a screen as the first version with one has stored it. */
class ScreenStateTest {
    @Test
    void storedState_givesItsPicture() throws Exception {
        byte[] stored =
                HexFormat.of()
                        .parseHex(
                                Files.readString(Path.of("fixtures/screen-v1.hex"))
                                        .replace("\n", ""));
        VirtioGpuState state =
                StateDelta.decode(VirtioGpuState.class, ByteBuffer.wrap(stored), null);
        Screen screen = new Screen(640, 480);
        try (GuestMemory memory = new GuestMemory(1 << 20);
                VirtioGpu gpu = new VirtioGpu("screen", memory, screen, null)) {
            gpu.restore(state);
            assertThat(gpu.state()).isEqualTo(state);
        }
        assertThat(screen.area()).isEqualTo(Area.of(3, 2));
        assertThat(screen.read(screen.area(), false).pixels())
                .containsExactly(7, 7, 7, 7, 0x123456, 9);
        assertThat(screen.cursor()).isNotNull();
    }
}
