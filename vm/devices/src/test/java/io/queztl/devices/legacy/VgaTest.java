package io.queztl.devices.legacy;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.devices.screen.Picture;
import io.queztl.devices.screen.Screen;
import io.queztl.machine.bus.BusDevice;
import io.queztl.testkit.random.Seeds;
import io.queztl.testkit.state.SnapshotContract;
import io.queztl.testkit.time.ManualTimers;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

class VgaTest {
    private static final int SEQUENCER = 0x3c4, GRAPHICS = 0x3ce, CRT = 0x3d4;
    private static final int RED = 0xff_0000, BLUE = 0x00_00ff;

    private final ManualTimers timers = new ManualTimers();
    private final List<Picture> frames = new ArrayList<>();
    private final Vga vga = new Vga(timers, frames::add);
    private final BusDevice window = vga.window();

    private void out(int port, int... values) {
        for (int value : values) {
            vga.ports().write(port - 0x3b0, 1, value);
        }
    }

    private void set(int port, int index, int value) {
        vga.ports().write(port - 0x3b0, 2, value << 8 | index);
    }

    /** 80 columns of 400 lines, all planes one by one; colour 1 is blue, and 4 red. */
    private void prepare() {
        set(CRT, 0x01, 79);
        set(CRT, 0x07, 2);
        set(CRT, 0x12, 399 & 0xff);
        set(CRT, 0x13, 40);
        set(SEQUENCER, 2, 15);
        set(SEQUENCER, 4, 6);
        set(GRAPHICS, 6, 5);
        set(GRAPHICS, 8, 0xff);
        out(0x3c6, 0xff);
        out(0x3c8, 1);
        out(0x3c9, 0, 0, 63, 63, 0, 0);
        out(0x3c0, 1, 1, 4, 2, 0x12, 15, 0x20);
    }

    private int[] row(int y, int pixels) {
        timers.advance(1_000_000_000);
        Picture last = frames.getLast();
        return Arrays.copyOfRange(last.pixels(), y * last.width(), y * last.width() + pixels);
    }

    @Test
    void text_hasTheFontOfPlaneTwo_andScrollsByTheStartAddress() {
        prepare();
        set(SEQUENCER, 2, 4);
        window.write('A' * 32 + 1, 1, 0b1010_0000);
        set(SEQUENCER, 2, 3);
        set(SEQUENCER, 4, 2);
        set(GRAPHICS, 5, 0x10);
        set(GRAPHICS, 6, 0x0e);
        set(CRT, 0x09, 15);
        window.write(0x1_8000 + 160, 2, 0x14 << 8 | 'A');

        assertThat(window.read(0x1_8000 + 160, 2)).isEqualTo(0x14 << 8 | 'A');
        assertThat(row(17, 10))
                .containsExactly(RED, BLUE, RED, BLUE, BLUE, BLUE, BLUE, BLUE, BLUE, 0);
        assertThat(frames.getLast().width()).isEqualTo(720);
        set(CRT, 0x0d, 80);
        assertThat(row(1, 2)).containsExactly(RED, BLUE);
    }

    @Test
    void graphics_keepTheLatchedPixels_outsideTheBitMask() {
        prepare();
        set(GRAPHICS, 5, 2);
        window.write(80, 1, 1);
        long _ = window.read(80, 1);
        set(GRAPHICS, 8, 0b0100_0000);
        window.write(80, 1, 4);

        assertThat(row(1, 3)).containsExactly(BLUE, RED, BLUE);
    }

    @Test
    void anyAccesses_giveOnlyPicturesThatAScreenCanShow() {
        Random random = new Random(Seeds.seed("VgaTest"));
        for (int i = 0; i < 100_000; i++) {
            boolean ports = random.nextBoolean();
            BusDevice part = ports ? vga.ports() : window;
            int offset = random.nextInt(ports ? Vga.PORTS : Vga.WINDOW);
            long _ = part.read(offset, 1 << random.nextInt(4));
            part.write(offset, 1 << random.nextInt(4), random.nextLong());
            timers.advance(i % 1000 == 0 ? 1_000_000_000 : 0);
        }
        assertThat(frames)
                .isNotEmpty()
                .allMatch(frame -> frame.area().isWithin(Screen.MAX_SIDE, Screen.MAX_SIDE));
    }

    @Nested
    class Snapshot extends SnapshotContract<Vga, VgaState> {
        @Override
        protected Vga create() {
            return new Vga(timers, _ -> {});
        }

        @Override
        protected void use(Vga device) {
            device.ports().write(SEQUENCER - 0x3b0, 2, 0x0f02);
            device.ports().write(GRAPHICS - 0x3b0, 2, 0xff08);
            device.window().write(0, 4, 0x0102_0304);
            long _ = device.window().read(0, 1);
        }

        @Override
        protected void change(Vga device) {
            device.window().write(0, 1, 9);
        }
    }
}
