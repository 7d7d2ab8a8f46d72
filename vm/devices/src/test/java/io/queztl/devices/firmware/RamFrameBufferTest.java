package io.queztl.devices.firmware;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.devices.screen.Area;
import io.queztl.devices.screen.Picture;
import io.queztl.devices.screen.Screen;
import io.queztl.devices.screen.View;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.testkit.state.SnapshotContract;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class RamFrameBufferTest extends SnapshotContract<RamFrameBuffer, RamFrameBufferState> {
    private static final int RAM = 1 << 20;
    private static final int START = 0x1000;

    private final GuestMemory memory = new GuestMemory(RAM);

    @AfterEach
    void close() {
        memory.close();
    }

    @Override
    protected RamFrameBuffer create() {
        return new RamFrameBuffer(memory);
    }

    @Override
    protected void use(RamFrameBuffer device) {
        device.restore(new RamFrameBufferState(START, 2, 2, 16));
    }

    @Override
    protected void change(RamFrameBuffer device) {
        device.restore(new RamFrameBufferState(START, 3, 2, 16));
    }

    @Test
    void waitingViewer_seesWhatTheGuestStores() throws Exception {
        RamFrameBuffer buffer = create();
        use(buffer);
        Screen screen = new Screen(2, 2);
        screen.poll(() -> screen.draw(requireNonNull(buffer.picture()), screen.area(), 0, 0));
        Area all = screen.area();
        try (View view = screen.watch()) {
            for (int colour : List.of(0, 0x12_3456, 0xff_0000)) {
                memory.write32(START + 16 + 4, colour);
                view.request(all, false);
                assertThat(view.await()).isNotNull();
                assertThat(view.read(all).pixels()).containsExactly(0, 0, 0, colour);
            }
        }
    }

    @Test
    void modeThatDoesNotFit_showsNothing() {
        RamFrameBuffer buffer = create();
        for (RamFrameBufferState mode :
                List.of(
                        new RamFrameBufferState(RAM - 8, 2, 2, 8),
                        new RamFrameBufferState(-8, 2, 2, 8),
                        new RamFrameBufferState(0, 2, 2, 4),
                        new RamFrameBufferState(0, 2, 2, Integer.MAX_VALUE),
                        new RamFrameBufferState(0, 2, -2, 8),
                        new RamFrameBufferState(0, Screen.MAX_SIDE + 1, 1, RAM))) {
            use(buffer);
            buffer.restore(mode);
            Picture picture = buffer.picture();
            assertThat(picture).as("%s", mode).isNull();
        }
    }
}
