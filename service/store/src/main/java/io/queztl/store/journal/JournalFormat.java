package io.queztl.store.journal;

import io.queztl.api.control.Mirroring.Position;
import io.queztl.images.disk.DiskChange;
import java.io.DataInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.UUID;
import java.util.zip.CRC32C;

/**
 * A header and the changes after it, in a file or on a connection ({@code
 * docs/formats/journals.md}).
 *
 * <pre>
 *   header   "QZJRNL01" | stream [16] | number [8] | CRC [4]
 *   change   kind [1] | disk [4] | offset [8] | length [8] | data | CRC [4]
 * </pre>
 */
public final class JournalFormat {
    /** On a connection, in place of a kind: make the changes durable, and answer. */
    public static final int SYNC = 0xff;

    /** An answer: the holder has no checkpoint of the stream. */
    public static final long NO_CHECKPOINT = -1;

    /** An answer: the reason follows, and the connection ends. */
    public static final long FAILED = -2;

    private static final byte[] MAGIC = "QZJRNL01".getBytes(StandardCharsets.US_ASCII);
    private static final int HEADER_BYTES = MAGIC.length + 3 * Long.BYTES + Integer.BYTES;
    private static final int FIELD_BYTES = 1 + Integer.BYTES + 2 * Long.BYTES;

    /** The bytes are not what was written. */
    public static final class InvalidException extends IOException {
        private static final long serialVersionUID = 1L;

        InvalidException(String what) {
            super("the journal has an invalid " + what);
        }
    }

    private JournalFormat() {}

    /** Returns the header of the changes that follow a position. */
    public static byte[] header(Position after) {
        UUID stream = UUID.fromString(after.stream());
        return seal(
                ByteBuffer.allocate(HEADER_BYTES)
                        .put(MAGIC)
                        .putLong(stream.getMostSignificantBits())
                        .putLong(stream.getLeastSignificantBits())
                        .putLong(after.number()),
                0);
    }

    /** Reads what {@link #header} has returned. */
    public static Position readHeader(DataInputStream in) throws IOException {
        byte[] bytes = new byte[HEADER_BYTES];
        in.readFully(bytes);
        ByteBuffer fields = ByteBuffer.wrap(bytes).position(MAGIC.length);
        Position after =
                new Position(
                        new UUID(fields.getLong(), fields.getLong()).toString(), fields.getLong());
        if (after.number() < 0 || !Arrays.equals(bytes, header(after))) {
            throw new InvalidException("header");
        }
        return after;
    }

    /** Returns how many bytes a change takes. */
    static int size(DiskChange change) {
        return FIELD_BYTES + change.data().length + Integer.BYTES;
    }

    /** Encodes a change. Its number is not stored, but its checksum depends on it. */
    @SuppressWarnings("EnumOrdinal")
    public static byte[] encode(long number, DiskChange change) {
        return seal(
                ByteBuffer.allocate(size(change))
                        .put((byte) change.kind().ordinal())
                        .putInt(change.disk())
                        .putLong(change.offset())
                        .putLong(change.length())
                        .put(change.data()),
                number);
    }

    /** Reads the change with a number, whose first byte has been read. */
    public static DiskChange read(long number, int first, DataInputStream in) throws IOException {
        byte[] head = new byte[FIELD_BYTES];
        head[0] = (byte) first;
        in.readFully(head, 1, FIELD_BYTES - 1);
        ByteBuffer fields = ByteBuffer.wrap(head).position(1);
        int disk = fields.getInt();
        long offset = fields.getLong();
        long length = fields.getLong();
        if (first < 0 || first >= DiskChange.Kind.values().length || length < 0) {
            throw new InvalidException("change");
        }
        DiskChange.Kind kind = DiskChange.Kind.values()[first];
        long bytes = kind == DiskChange.Kind.WRITE ? length : 0;
        if (bytes > DiskChange.MAX_BYTES) {
            throw new InvalidException("length");
        }
        byte[] data = new byte[(int) bytes];
        in.readFully(data);
        CRC32C crc = checksum(number);
        crc.update(head);
        crc.update(data);
        if (in.readInt() != (int) crc.getValue()) {
            throw new InvalidException("checksum");
        }
        return new DiskChange(disk, kind, offset, length, data);
    }

    private static CRC32C checksum(long number) {
        CRC32C crc = new CRC32C();
        crc.update(ByteBuffer.allocate(Long.BYTES).putLong(number).array());
        return crc;
    }

    private static byte[] seal(ByteBuffer bytes, long number) {
        CRC32C crc = checksum(number);
        crc.update(bytes.array(), 0, bytes.position());
        return bytes.putInt((int) crc.getValue()).array();
    }
}
