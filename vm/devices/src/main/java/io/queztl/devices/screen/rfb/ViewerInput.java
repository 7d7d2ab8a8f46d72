package io.queztl.devices.screen.rfb;

import io.queztl.devices.screen.Area;
import io.queztl.devices.screen.ScreenInput;
import java.util.BitSet;
import java.util.List;
import java.util.stream.Stream;

/** Passes one viewer's keys and pointer to the guest, and releases what it holds when it leaves. */
final class ViewerInput implements AutoCloseable {
    /** Linux's codes for the bits of a button mask (RFC 6143, 7.5.5); 0 for the wheels. */
    private static final int[] BUTTONS = {0x110, 0x112, 0x111, 0, 0, 0, 0, 0x113};

    private static final int WHEEL_UP = 3;
    private static final int WHEEL_DOWN = 4;
    private static final int WHEEL_LEFT = 5;
    private static final int WHEEL_RIGHT = 6;

    private final ScreenInput guest;
    private final BitSet held = new BitSet();
    private int buttons;

    ViewerInput(ScreenInput guest) {
        this.guest = guest;
    }

    /** A key by its position, so that the guest's layout applies; 0 if the viewer knows none. */
    void scanCode(int scanCode, int keysym, boolean down) {
        if (scanCode == 0) {
            keysym(keysym, down);
        } else {
            key(KeyCodes.ofScanCode(scanCode), down);
        }
    }

    /** A key by its symbol. Shift is pressed or released around it as a US layout needs. */
    void keysym(int keysym, boolean down) {
        int code = KeyCodes.ofKeysym(keysym);
        List<Integer> shifts =
                Stream.of(KeyCodes.LEFT_SHIFT, KeyCodes.RIGHT_SHIFT).filter(held::get).toList();
        boolean shifted = KeyCodes.isShifted(keysym);
        if (!down || !KeyCodes.isCharacter(keysym) || shifted != shifts.isEmpty()) {
            key(code, down);
            return;
        }
        List<Integer> toggled = shifted ? List.of(KeyCodes.LEFT_SHIFT) : shifts;
        toggled.forEach(shift -> key(shift, shifted));
        key(code, true);
        toggled.forEach(shift -> key(shift, !shifted));
    }

    private void key(int code, boolean down) {
        if (code != KeyCodes.NONE) {
            held.set(code, down);
            guest.key(code, down);
        }
    }

    /** The pointer at a pixel of the screen. */
    void pointer(int mask, int x, int y, Area screen) {
        guest.move(axis(x, screen.width()), axis(y, screen.height()));
        int pressed = mask & ~buttons;
        int right = (pressed >> WHEEL_RIGHT & 1) - (pressed >> WHEEL_LEFT & 1);
        int up = (pressed >> WHEEL_UP & 1) - (pressed >> WHEEL_DOWN & 1);
        if (right != 0 || up != 0) {
            guest.scroll(right, up);
        }
        buttons(mask);
    }

    /** The middle of the pixel, so that the guest arrives at the same one however it rounds. */
    private static int axis(int pixel, int pixels) {
        return (2 * Math.min(pixel, pixels - 1) + 1) * (ScreenInput.AXIS_MAX + 1) / (2 * pixels);
    }

    private void buttons(int mask) {
        for (int bit = 0; bit < BUTTONS.length; bit++) {
            if (BUTTONS[bit] != 0 && ((mask ^ buttons) >> bit & 1) != 0) {
                guest.button(BUTTONS[bit], (mask >> bit & 1) != 0);
            }
        }
        buttons = mask;
    }

    @Override
    public void close() {
        held.stream().forEach(code -> guest.key(code, false));
        buttons(0);
    }
}
