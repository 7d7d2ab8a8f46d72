package io.queztl.devices.virtio.input;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.devices.virtio.VirtioDevice;
import io.queztl.devices.virtio.VirtioDeviceContract;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.testkit.virtio.VirtqueueDriver.Buffer;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class VirtioInputTest extends VirtioDeviceContract {
    private static final int LEFT = 0x110;

    @Override
    protected VirtioDevice create(GuestMemory ram) {
        return new VirtioInput("tablet", ram, InputKind.TABLET);
    }

    @Override
    protected List<Buffer> request() {
        return List.of(new Buffer(DATA, 8, false));
    }

    @Override
    protected int requestQueue() {
        return 1;
    }

    private VirtioInput tablet() {
        return (VirtioInput) device;
    }

    /** Takes so many events, each as "type code value". */
    private List<String> take(int count) throws InterruptedException {
        List<String> events = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            queues[0].add(List.of(new Buffer(DATA, 8, true)));
            registers.notifyQueue(0);
            assertThat(await(0).written()).isEqualTo(8);
            events.add(
                    "%d %d %d"
                            .formatted(
                                    memory.read16(DATA),
                                    memory.read16(DATA + 2),
                                    memory.read32(DATA + 4)));
        }
        return events;
    }

    @Test
    void events_waitForBuffers_andOnlyTheLastOfSeveralMovesIsKept() throws Exception {
        tablet().key(LEFT + 1, true); // there is no driver yet
        start(0);
        tablet().move(1, 2);
        tablet().move(3, 4);
        tablet().key(LEFT, true);
        tablet().key(30, true); // a tablet has no such key
        tablet().move(5, 6);
        assertThat(take(8))
                .containsExactly(
                        "3 0 3", "3 1 4", "0 0 0", "1 272 1", "0 0 0", "3 0 5", "3 1 6", "0 0 0");
    }

    @Test
    void flood_isBounded_butAReleaseIsNotLost() {
        start(0);
        tablet().key(LEFT, true);
        for (int i = 0; i < 20_000; i++) {
            tablet().scroll(0, 1);
        }
        tablet().key(LEFT, false);
        VirtioInputState state = tablet().state();
        assertThat(state.pending()).hasSizeLessThan(17_000).endsWith((long) LEFT << 16 | 1, 0L);
        assertThat(state.held()).isEmpty();
    }

    @Test
    void keyThatWasDownInASnapshot_isReleased() throws Exception {
        start(0);
        tablet().key(LEFT, true);
        VirtioInputState saved = tablet().state();
        tablet().deviceReset();
        tablet().restore(saved);
        device.resume();
        tablet().releaseAll();
        assertThat(take(4)).containsExactly("1 272 1", "0 0 0", "1 272 0", "0 0 0");
    }
}
