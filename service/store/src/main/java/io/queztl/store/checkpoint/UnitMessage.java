package io.queztl.store.checkpoint;

import io.queztl.images.disk.DiskUnits;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * Says what one unit of a checkpoint is: kind [1], part [4], unit [4], and for data the hash [24]
 * and the bytes. The messages of an update ascend by part and unit.
 *
 * @param part its position in {@link Checkpoint#parts}
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
record UnitMessage(Kind kind, int part, int unit, byte[] hash, byte[] data) {
    private static final int HEADER = 1 + 2 * Integer.BYTES;
    private static final int WITH_DATA = HEADER + UnitIndex.HASH_BYTES + DiskUnits.UNIT;

    /** The order is part of the format. */
    enum Kind {
        DATA,
        /** See {@link UnitIndex#ZEROS}. */
        ZEROS,
        /** See {@link UnitIndex#ABSENT}. */
        ABSENT,
        /** No change; lets a sender that only compares notice a failure. */
        SAME
    }

    static UnitMessage withoutData(Kind kind, int part, int unit) {
        return new UnitMessage(kind, part, unit, new byte[UnitIndex.HASH_BYTES], new byte[0]);
    }

    @SuppressWarnings("EnumOrdinal")
    byte[] encode() {
        ByteBuffer bytes = ByteBuffer.allocate(kind == Kind.DATA ? WITH_DATA : HEADER);
        bytes.put((byte) kind.ordinal()).putInt(part).putInt(unit);
        return (kind == Kind.DATA ? bytes.put(hash).put(data) : bytes).array();
    }

    static UnitMessage decode(byte[] message) throws IOException {
        int number = message.length == 0 ? -1 : message[0];
        if (number < 0
                || number >= Kind.values().length
                || message.length != (Kind.values()[number] == Kind.DATA ? WITH_DATA : HEADER)) {
            throw new IOException(
                    "a message of the checkpoint has an unknown kind or a wrong length");
        }
        ByteBuffer bytes = ByteBuffer.wrap(message, 1, message.length - 1);
        UnitMessage header = withoutData(Kind.values()[number], bytes.getInt(), bytes.getInt());
        if (header.kind != Kind.DATA) {
            return header;
        }
        byte[] data = new byte[DiskUnits.UNIT];
        bytes.get(header.hash).get(data);
        if (!Arrays.equals(UnitIndex.hash(data), header.hash)) {
            throw new IOException("a unit of the checkpoint has changed on its way");
        }
        return new UnitMessage(Kind.DATA, header.part, header.unit, header.hash, data);
    }
}
