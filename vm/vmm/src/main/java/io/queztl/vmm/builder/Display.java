package io.queztl.vmm.builder;

import io.queztl.devices.screen.Screen;
import io.queztl.devices.screen.ScreenInput;
import io.queztl.devices.virtio.gpu.VirtioGpu;
import io.queztl.devices.virtio.input.InputKind;
import io.queztl.devices.virtio.input.VirtioInput;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.vmm.config.DisplayConfig;

/** A VM's screen, with the GPU that draws it and the devices that take its viewers' input. */
public final class Display implements ScreenInput {
    private final Screen screen;
    private final VirtioGpu gpu;
    private final VirtioInput keyboard;
    private final VirtioInput tablet;

    /** Plugs in the three devices. */
    Display(DisplayConfig config, Board board, PciSlots slots) {
        GuestMemory memory = board.memory;
        screen = new Screen(config.width(), config.height());
        gpu =
                slots.add(
                        new VirtioGpu("screen", memory, screen, board.compute),
                        VirtioGpu.PCI_CLASS);
        keyboard =
                slots.add(
                        new VirtioInput("screen-keyboard", memory, InputKind.KEYBOARD),
                        InputKind.KEYBOARD.pciClass());
        tablet =
                slots.add(
                        new VirtioInput("screen-tablet", memory, InputKind.TABLET),
                        InputKind.TABLET.pciClass());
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
