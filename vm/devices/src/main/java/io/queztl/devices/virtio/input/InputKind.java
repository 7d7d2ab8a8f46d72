package io.queztl.devices.virtio.input;

import io.queztl.devices.screen.ScreenInput;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.BitSet;

/** The input devices, and how each describes itself to the driver (VirtIO 1.2, 5.8.4). */
public enum InputKind {
    /** All keys up to Linux's {@code KEY_COMPOSE}. It leaves repeating to the viewer. */
    KEYBOARD("Queztl keyboard", 0x09_0000, 1, 127),

    /** An absolute pointer, which cannot drift from the viewer's; five buttons and two wheels. */
    TABLET("Queztl tablet", 0x09_0200, 0x110, 0x114);

    // Event types and codes of Linux's input-event-codes.h
    static final int SYNCHRONIZE = 0;
    static final int KEY = 1;
    static final int RELATIVE = 2;
    static final int ABSOLUTE = 3;
    static final int X = 0;
    static final int Y = 1;
    static final int HORIZONTAL_WHEEL = 6;
    static final int WHEEL = 8;

    // What the driver can select
    private static final int NAME = 0x01;
    private static final int IDS = 0x03;
    private static final int EVENT_BITS = 0x11;
    private static final int AXIS = 0x12;

    private static final short BUS_VIRTUAL = 6;
    private static final short VENDOR = 0x1af4;
    private static final int IDS_BYTES = 8;
    private static final int AXIS_BYTES = 20;

    private final String title;
    private final int pciClass;
    private final int firstKey;
    private final int lastKey;

    InputKind(String title, int pciClass, int firstKey, int lastKey) {
        this.title = title;
        this.pciClass = pciClass;
        this.firstKey = firstKey;
        this.lastKey = lastKey;
    }

    /** What PCI says of it. */
    public int pciClass() {
        return pciClass;
    }

    boolean hasKey(int code) {
        return code >= firstKey && code <= lastKey;
    }

    /** Returns what the driver has selected; empty if the device has no such thing. */
    byte[] describe(int select, int detail) {
        if (select == NAME) {
            return title.getBytes(StandardCharsets.US_ASCII);
        }
        if (select == IDS) {
            return fields(IDS_BYTES)
                    .putShort(BUS_VIRTUAL)
                    .putShort(VENDOR)
                    .putShort((short) firstKey)
                    .putShort((short) 1)
                    .array();
        }
        if (select == AXIS && this == TABLET && detail <= Y) {
            return fields(AXIS_BYTES).putInt(0).putInt(ScreenInput.AXIS_MAX).array();
        }
        return select == EVENT_BITS ? codes(detail).toByteArray() : new byte[0];
    }

    private BitSet codes(int type) {
        BitSet codes = new BitSet();
        if (type == KEY) {
            codes.set(firstKey, lastKey + 1);
        } else if (this == TABLET && type == ABSOLUTE) {
            codes.set(X, Y + 1);
        } else if (this == TABLET && type == RELATIVE) {
            codes.set(HORIZONTAL_WHEEL);
            codes.set(WHEEL);
        }
        return codes;
    }

    private static ByteBuffer fields(int bytes) {
        return ByteBuffer.allocate(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }
}
