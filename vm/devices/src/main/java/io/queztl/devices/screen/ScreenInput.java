package io.queztl.devices.screen;

/** What viewers can do to a guest. Any thread may call, and no call waits for the guest. */
public interface ScreenInput {
    /** The largest coordinate of the pointer: the right or bottom edge of the screen. */
    int AXIS_MAX = 0x7fff;

    /**
     * Presses or releases a key; a key that is down already repeats.
     *
     * @param code as in Linux's {@code input-event-codes.h}
     */
    void key(int code, boolean down);

    /**
     * Presses or releases a button of the pointer.
     *
     * @param code as in Linux's {@code input-event-codes.h}
     */
    void button(int code, boolean down);

    /** Moves the pointer; both coordinates are 0 to {@link #AXIS_MAX}. */
    void move(int x, int y);

    /** Turns the wheels by so many steps. */
    void scroll(int right, int up);

    /** Asks the guest to give its screen this size. */
    void resize(int width, int height);
}
