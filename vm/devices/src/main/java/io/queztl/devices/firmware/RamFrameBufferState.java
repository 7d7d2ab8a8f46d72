package io.queztl.devices.firmware;

/**
 * A {@link RamFrameBuffer} at rest.
 *
 * @param address of the first pixel in guest memory
 * @param width in pixels; 0 while nothing is shown
 * @param height in pixels
 * @param stride the bytes from one row to the next
 */
public record RamFrameBufferState(long address, int width, int height, int stride) {
    static final RamFrameBufferState OFF = new RamFrameBufferState(0, 0, 0, 0);
}
