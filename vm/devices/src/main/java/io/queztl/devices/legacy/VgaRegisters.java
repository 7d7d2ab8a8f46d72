package io.queztl.devices.legacy;

/**
 * The registers of a VGA (IBM, "Video Subsystem", 1992), behind the ports from 0x3b0 on. All are in
 * one array, where any content is valid.
 */
final class VgaRegisters {
    static final int PORTS = 0x30;

    // Where each group begins. Each has a power of two of registers.
    private static final int SEQUENCER = 0, GRAPHICS = 8, CRT = 24, ATTRIBUTE = 56, DAC = 88;
    private static final int DAC_BYTES = 3 * 256;

    // Then come the groups' index registers, and those that are alone.
    private static final int SEQUENCER_INDEX = DAC + DAC_BYTES;
    private static final int GRAPHICS_INDEX = SEQUENCER_INDEX + 1;
    private static final int CRT_INDEX = SEQUENCER_INDEX + 2;
    private static final int ATTRIBUTE_INDEX = SEQUENCER_INDEX + 3;
    private static final int ATTRIBUTE_DATA_NEXT = SEQUENCER_INDEX + 4;
    private static final int DAC_INDEX = SEQUENCER_INDEX + 5;
    private static final int DAC_COMPONENT = SEQUENCER_INDEX + 6;
    private static final int DAC_MASK = SEQUENCER_INDEX + 7;
    private static final int MISCELLANEOUS = SEQUENCER_INDEX + 8;
    private static final int STATUS = SEQUENCER_INDEX + 9;

    static final int BYTES = STATUS + 1;

    private static final int FIRST_PORT = 0x3b0;
    private static final int RETRACE = 0x09;

    final byte[] all = new byte[BYTES];

    private int get(int position) {
        return all[position] & 0xff;
    }

    int sequencer(int index) {
        return get(SEQUENCER + index);
    }

    int graphics(int index) {
        return get(GRAPHICS + index);
    }

    int crt(int index) {
        return get(CRT + index);
    }

    int attribute(int index) {
        return get(ATTRIBUTE + index);
    }

    /** False while the guest changes the mode, the palette or the font. */
    boolean isShowing() {
        return (get(ATTRIBUTE_INDEX) & 0x20) != 0 && (sequencer(1) & 0x20) == 0;
    }

    /** Returns an entry of the DAC, whose components have six bits, as {@code 0xRRGGBB}. */
    int colour(int index) {
        int at = DAC + 3 * (index & get(DAC_MASK));
        int bits = (get(at) & 63) << 16 | (get(at + 1) & 63) << 8 | (get(at + 2) & 63);
        return bits << 2 | (bits >> 4 & 0x03_0303);
    }

    /** Returns the position of the register behind a port; -1 if there is none. */
    private int position(int port) {
        return switch (port) {
            case 0x3c0 -> ATTRIBUTE_INDEX;
            case 0x3c1 -> ATTRIBUTE + (get(ATTRIBUTE_INDEX) & 31);
            case 0x3c4 -> SEQUENCER_INDEX;
            case 0x3c5 -> SEQUENCER + (get(SEQUENCER_INDEX) & 7);
            case 0x3c6 -> DAC_MASK;
            case 0x3c7, 0x3c8 -> DAC_INDEX;
            case 0x3c9 -> nextComponent();
            case 0x3cc -> MISCELLANEOUS;
            case 0x3ce -> GRAPHICS_INDEX;
            case 0x3cf -> GRAPHICS + (get(GRAPHICS_INDEX) & 15);
            case 0x3b4, 0x3d4 -> CRT_INDEX;
            case 0x3b5, 0x3d5 -> CRT + (get(CRT_INDEX) & 31);
            default -> -1;
        };
    }

    private int nextComponent() {
        int component = get(DAC_COMPONENT) % 3;
        int position = DAC + 3 * get(DAC_INDEX) + component;
        all[DAC_COMPONENT] = (byte) ((component + 1) % 3);
        all[DAC_INDEX] = (byte) (get(DAC_INDEX) + component / 2);
        return position;
    }

    int read(int offset) {
        int port = FIRST_PORT + offset;
        if (port == 0x3ba || port == 0x3da) {
            // Programs wait for both the start and the end of a retrace.
            all[ATTRIBUTE_DATA_NEXT] = 0;
            all[STATUS] = (byte) (get(STATUS) ^ RETRACE);
            return get(STATUS);
        }
        int position = position(port);
        return position < 0 ? 0 : get(position);
    }

    void write(int offset, int value) {
        int port = FIRST_PORT + offset;
        if (port == 0x3c0) { // takes an index and a value in turn
            port += get(ATTRIBUTE_DATA_NEXT) & 1;
            all[ATTRIBUTE_DATA_NEXT] = (byte) (port == 0x3c0 ? 1 : 0);
        } else if (port == 0x3c7 || port == 0x3c8) {
            all[DAC_COMPONENT] = 0;
        }
        int position = position(port == 0x3c2 ? 0x3cc : port);
        if (position >= 0) {
            all[position] = (byte) value;
        }
    }
}
