package io.queztl.devices.legacy;

/** The four planes of a VGA, as the processor reaches them in the window from 0xa0000 on. */
final class VgaMemory {
    static final int WINDOW = 128 << 10;
    static final int WORDS = 64 << 10;

    // The graphics controller's registers
    private static final int SET_RESET = 0, SET_RESET_PLANES = 1, COMPARE = 2, ROTATE = 3;
    private static final int READ_PLANE = 4,
            MODE = 5,
            MAPPING = 6,
            COMPARED_PLANES = 7,
            BIT_MASK = 8;

    // The sequencer's
    private static final int WRITTEN_PLANES = 2, MEMORY_MODE = 4;
    private static final int CHAINED = 0x08, SEQUENTIAL = 0x04, ODD_EVEN_READS = 0x10;
    private static final int EACH_BYTE = 0x0101_0101;

    /** Each has a byte of each plane, with plane 0 lowest. */
    final int[] words = new int[WORDS];

    int latch;

    private final VgaRegisters registers;

    VgaMemory(VgaRegisters registers) {
        this.registers = registers;
    }

    /** Returns the address within the part of the window that is mapped; negative outside. */
    private int address(int offset) {
        return switch (registers.graphics(MAPPING) >> 2 & 3) {
            case 0 -> offset & 0xffff;
            case 1 -> offset < 0x1_0000 ? offset : -1;
            case 2 -> offset < 0x1_8000 ? offset - 0x1_0000 : -1;
            default -> offset - 0x1_8000;
        };
    }

    /** Turns a bit for each plane into a byte for each. */
    private static int spread(int planes) {
        return ((planes & 15) * 0x20_4081 & EACH_BYTE) * 0xff;
    }

    int read(int offset) {
        int address = address(offset);
        if (address < 0 || offset >= WINDOW) {
            return 0xff;
        }
        int plane = registers.graphics(READ_PLANE) & 3;
        if ((registers.sequencer(MEMORY_MODE) & CHAINED) != 0) {
            plane = address & 3;
            address >>= 2;
        } else if ((registers.graphics(MODE) & ODD_EVEN_READS) != 0) {
            plane = (plane & 2) | (address & 1);
            address >>= 1;
        }
        latch = words[address];
        if ((registers.graphics(MODE) & 8) == 0) {
            return latch >>> 8 * plane & 0xff;
        }
        int other =
                (latch ^ spread(registers.graphics(COMPARE)))
                        & spread(registers.graphics(COMPARED_PLANES));
        return ~(other | other >>> 8 | other >>> 16 | other >>> 24) & 0xff;
    }

    void write(int offset, int value) {
        int address = address(offset);
        if (address < 0 || offset >= WINDOW) {
            return;
        }
        int planes = registers.sequencer(WRITTEN_PLANES);
        if ((registers.sequencer(MEMORY_MODE) & CHAINED) != 0) {
            planes &= 1 << (address & 3);
            address >>= 2;
        } else if ((registers.sequencer(MEMORY_MODE) & SEQUENTIAL) == 0) {
            planes &= 0b0101 << (address & 1);
            address >>= 1;
        }
        int changed = spread(planes);
        words[address] = (words[address] & ~changed) | (result(value) & changed);
    }

    /** Returns what the write mode makes of a byte, for all planes. */
    private int result(int value) {
        int mode = registers.graphics(MODE) & 3;
        if (mode == 1) {
            return latch;
        }
        int rotated = Integer.rotateRight(value * EACH_BYTE, registers.graphics(ROTATE) & 7);
        int colour = spread(registers.graphics(SET_RESET));
        int fixed = spread(registers.graphics(SET_RESET_PLANES));
        int data =
                switch (mode) {
                    case 0 -> (rotated & ~fixed) | (colour & fixed);
                    case 2 -> spread(value);
                    default -> colour;
                };
        data =
                switch (registers.graphics(ROTATE) >> 3 & 3) {
                    case 0 -> data;
                    case 1 -> data & latch;
                    case 2 -> data | latch;
                    default -> data ^ latch;
                };
        int bits = registers.graphics(BIT_MASK) * EACH_BYTE & (mode == 3 ? rotated : -1);
        return (data & bits) | (latch & ~bits);
    }
}
