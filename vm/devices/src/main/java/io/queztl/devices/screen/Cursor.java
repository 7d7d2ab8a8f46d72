package io.queztl.devices.screen;

/**
 * The shape of the guest's pointer.
 *
 * @param shape with premultiplied alpha; it does not change
 * @param hotX the column of the pixel that points
 * @param hotY its row
 */
public record Cursor(Picture shape, int hotX, int hotY) {}
