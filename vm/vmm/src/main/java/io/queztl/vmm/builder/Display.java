package io.queztl.vmm.builder;

import io.queztl.devices.firmware.RamFrameBuffer;
import io.queztl.devices.legacy.I8042;
import io.queztl.devices.legacy.Vga;
import io.queztl.devices.screen.Picture;
import io.queztl.devices.screen.Screen;
import io.queztl.devices.screen.ScreenInput;
import io.queztl.devices.virtio.gpu.VirtioGpu;
import io.queztl.devices.virtio.input.InputKind;
import io.queztl.devices.virtio.input.VirtioInput;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.vmm.config.DisplayConfig;
import io.queztl.vmm.layout.Layout;
import org.jspecify.annotations.Nullable;

/** A VM's screen, with the GPU that draws it and the devices that take its viewers' input. */
public final class Display implements ScreenInput {
    /** The names of the parts. */
    static final String VGA = "vga", FRAME_BUFFER = "ramfb";

    /**
     * The GPU's class beside a frame buffer. OVMF leaves such a GPU alone, and Linux's driver for
     * it takes the frame buffer's place instead of adding a second monitor.
     */
    private static final int VGA_CLASS = 0x03_0000;

    private final Screen screen;
    private final @Nullable I8042 earlyKeyboard;
    private final VirtioGpu gpu;
    private final VirtioInput keyboard;
    private final VirtioInput tablet;

    /** Plugs in the three devices. */
    Display(DisplayConfig config, Board board, PciSlots slots) {
        GuestMemory memory = board.memory;
        earlyKeyboard = board.keyboard;
        screen = new Screen(config.width(), config.height());
        gpu =
                slots.add(
                        new VirtioGpu("screen", memory, screen, board.compute),
                        board.hasFrameBuffer ? VGA_CLASS : VirtioGpu.PCI_CLASS);
        keyboard =
                slots.add(
                        new VirtioInput("screen-keyboard", memory, InputKind.KEYBOARD),
                        InputKind.KEYBOARD.pciClass());
        tablet =
                slots.add(
                        new VirtioInput("screen-tablet", memory, InputKind.TABLET),
                        InputKind.TABLET.pciClass());
    }

    /** Adds a VGA, which has the screen while the GPU has no driver. */
    void addVga(Board board) {
        Vga vga = board.parts.add(VGA, new Vga(board.timers, this::showEarly));
        board.ports.add(Layout.VGA_PORT, Vga.PORTS, vga.ports());
        board.mmio.add(Layout.VGA_WINDOW, Vga.WINDOW, vga.window());
        board.memory.remap(Layout.VGA_WINDOW, Vga.WINDOW, -1, false);
    }

    /** Adds the frame buffer of UEFI, which has the screen while the GPU has no driver. */
    RamFrameBuffer addFrameBuffer(Board board) {
        RamFrameBuffer buffer = board.parts.add(FRAME_BUFFER, new RamFrameBuffer(board.memory));
        screen.poll(() -> {
            if (!gpu.live() && buffer.picture() instanceof Picture picture) {
                showEarly(picture);
            }
        });
        board.closer.add((AutoCloseable) () -> screen.poll(null)); // before the memory is closed
        return buffer;
    }

    private void showEarly(Picture picture) {
        // Under the screen's lock, so that this never follows the GPU's first picture.
        synchronized (screen) {
            if (!gpu.live()) {
                screen.switchOn(picture.width(), picture.height());
                screen.draw(picture, picture.area(), 0, 0);
            }
        }
    }

    /** What the guest shows. */
    public Screen screen() {
        return screen;
    }

    /** Releases the keys and buttons that were down when the VM was saved. */
    public void releaseAll() {
        keyboard.releaseAll();
        tablet.releaseAll();
    }

    @Override
    public void key(int code, boolean down) {
        // Each keyboard ignores the release of a key that it has not got.
        if (earlyKeyboard != null && !(down && keyboard.live())) {
            earlyKeyboard.key(code, down);
        }
        keyboard.key(code, down);
    }

    @Override
    public void button(int code, boolean down) {
        tablet.key(code, down);
    }

    @Override
    public void move(int x, int y) {
        tablet.move(x, y);
    }

    @Override
    public void scroll(int right, int up) {
        tablet.scroll(right, up);
    }

    @Override
    public void resize(int width, int height) {
        gpu.resize(width, height);
    }
}
