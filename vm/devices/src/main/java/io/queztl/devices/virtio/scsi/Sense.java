package io.queztl.devices.virtio.scsi;

/** Why a SCSI command failed: a sense key and an additional sense code (SPC-4, 4.5). */
enum Sense {
    NONE(0, 0),
    READ_ERROR(3, 0x11),
    INVALID_COMMAND(5, 0x20),
    OUT_OF_RANGE(5, 0x21),
    INVALID_FIELD(5, 0x24),
    NO_SUCH_UNIT(5, 0x25);
    private static final int BYTES = 18, CURRENT_ERROR = 0x70;

    private final int key;
    private final int code;

    /** A command ends with CHECK CONDITION. */
    static final class Failure extends Exception {
        private static final long serialVersionUID = 1L;

        final Sense sense;

        Failure(Sense sense) {
            super(sense.name(), null, false, false);
            this.sense = sense;
        }
    }

    Sense(int key, int code) {
        this.key = key;
        this.code = code;
    }

    /** Returns sense data in the fixed format. */
    byte[] data() {
        byte[] data = new byte[BYTES];
        data[0] = CURRENT_ERROR;
        data[2] = (byte) key;
        data[7] = BYTES - 8;
        data[12] = (byte) code;
        return data;
    }
}
