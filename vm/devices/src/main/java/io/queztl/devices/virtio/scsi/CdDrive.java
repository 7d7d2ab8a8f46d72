package io.queztl.devices.virtio.scsi;

import io.queztl.images.disk.DiskImage;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/**
 * The SCSI commands (SPC-4 and MMC-5) of a drive whose disc has one data track and cannot be
 * ejected. An image whose size is no multiple of a block is padded with zeros.
 */
final class CdDrive {
    /** The most that one command reads. */
    static final int MAX_BYTES = 1 << 20;

    private static final int BLOCK = 2048;

    /** A larger disc is a DVD: 80 minutes of 75 frames. */
    private static final long CD_BLOCKS = 360_000;

    private static final int TEST_UNIT_READY = 0x00,
            REQUEST_SENSE = 0x03,
            INQUIRY = 0x12,
            MODE_SENSE_6 = 0x1a,
            START_STOP_UNIT = 0x1b,
            PREVENT_REMOVAL = 0x1e,
            READ_CAPACITY = 0x25,
            READ_10 = 0x28,
            READ_TOC = 0x43,
            GET_CONFIGURATION = 0x46,
            GET_EVENT_STATUS = 0x4a,
            READ_DISC_INFORMATION = 0x51,
            MODE_SENSE_10 = 0x5a,
            REPORT_LUNS = 0xa0,
            READ_12 = 0xa8;
    private static final int CAPABILITIES_PAGE = 0x2a, ALL_PAGES = 0x3f;
    private static final int DATA_TRACK = 0x14, LEAD_OUT = 0xaa;

    private final DiskImage image;
    private final long blocks;

    /** The data of the last command. */
    final byte[] data = new byte[MAX_BYTES];

    private final MemorySegment dataSegment = MemorySegment.ofArray(data);

    CdDrive(DiskImage image) {
        this.image = image;
        blocks = Math.min(Math.ceilDiv(image.size(), BLOCK), Integer.MAX_VALUE);
    }

    /**
     * Runs a command, and returns how many bytes of {@link #data} are its result.
     *
     * @param cdb the command, in an array of at least 16 bytes
     * @param unit the logical unit that it is for; the drive is unit 0
     */
    int run(ByteBuffer cdb, int unit) throws Sense.Failure {
        byte[] command = cdb.array();
        int operation = command[0] & 0xff;
        if (unit != 0 && operation != INQUIRY && operation != REPORT_LUNS) {
            throw new Sense.Failure(Sense.NO_SUCH_UNIT);
        }
        return switch (operation) {
            case TEST_UNIT_READY, PREVENT_REMOVAL -> 0;
            case START_STOP_UNIT -> {
                final int startAndLoad = 3, eject = 2;
                require((command[4] & startAndLoad) != eject);
                yield 0;
            }
            // The adapter delivers sense data with the command that failed.
            case REQUEST_SENSE -> reply(Sense.NONE.data(), command[4] & 0xff);
            case INQUIRY -> reply(inquiry(command, unit), cdb.getChar(3));
            case MODE_SENSE_6 -> reply(modePages(command, 4), command[4] & 0xff);
            case MODE_SENSE_10 -> reply(modePages(command, 8), cdb.getChar(7));
            case READ_CAPACITY ->
                    reply(
                            ByteBuffer.allocate(8)
                                    .putInt((int) Math.max(blocks - 1, 0))
                                    .putInt(BLOCK)
                                    .array(),
                            8);
            case READ_10 -> read(unsigned(cdb, 2), cdb.getChar(7));
            case READ_12 -> read(unsigned(cdb, 2), unsigned(cdb, 6));
            case READ_TOC -> reply(tableOfContents(command), cdb.getChar(7));
            case GET_CONFIGURATION -> reply(configuration(), cdb.getChar(7));
            case GET_EVENT_STATUS -> reply(eventStatus(command), cdb.getChar(7));
            case READ_DISC_INFORMATION -> reply(discInformation(command), cdb.getChar(7));
            case REPORT_LUNS -> reply(ByteBuffer.allocate(16).putInt(8).array(), unsigned(cdb, 6));
            default -> throw new Sense.Failure(Sense.INVALID_COMMAND);
        };
    }

    private static long unsigned(ByteBuffer cdb, int offset) {
        return Integer.toUnsignedLong(cdb.getInt(offset));
    }

    private int reply(byte[] result, long allocationLength) {
        System.arraycopy(result, 0, data, 0, result.length);
        return (int) Math.min(result.length, allocationLength);
    }

    private static void require(boolean valid) throws Sense.Failure {
        if (!valid) {
            throw new Sense.Failure(Sense.INVALID_FIELD);
        }
    }

    private int read(long first, long count) throws Sense.Failure {
        if (first + count > blocks) {
            throw new Sense.Failure(Sense.OUT_OF_RANGE);
        }
        require(count <= MAX_BYTES / BLOCK);
        int bytes = (int) count * BLOCK;
        int stored = Math.clamp(image.size() - first * BLOCK, 0, bytes);
        Arrays.fill(data, stored, bytes, (byte) 0);
        try {
            if (stored > 0) {
                image.read(first * BLOCK, dataSegment.asSlice(0, stored));
            }
        } catch (IOException e) {
            throw new Sense.Failure(Sense.READ_ERROR);
        }
        return bytes;
    }

    private static byte[] inquiry(byte[] command, int unit) throws Sense.Failure {
        final int cdRom = 5, noDevice = 0x7f, removable = 0x80, spc3 = 5, format = 2;
        byte type = (byte) (unit == 0 ? cdRom : noDevice);
        require(command[2] == 0);
        if ((command[1] & 1) != 0) {
            return new byte[] {type, 0, 0, 1, 0}; // the list of vital product data: only itself
        }
        return ByteBuffer.allocate(36)
                .put(new byte[] {type, (byte) removable, spc3, format, 31, 0, 0, 0})
                .put("Queztl  CD-ROM          1   ".getBytes(StandardCharsets.US_ASCII))
                .array();
    }

    private static byte[] modePages(byte[] command, int headerBytes) throws Sense.Failure {
        final int pageBytes = 22, readsDvd = 1 << 3, canLock = 1, changeableValues = 1;
        int page = command[2] & ALL_PAGES;
        require(page == CAPABILITIES_PAGE || page == ALL_PAGES);
        byte[] result = new byte[headerBytes + pageBytes];
        int lengthBytes = headerBytes / 4;
        result[lengthBytes - 1] = (byte) (result.length - lengthBytes);
        result[headerBytes] = CAPABILITIES_PAGE;
        result[headerBytes + 1] = pageBytes - 2;
        if ((command[2] >> 6 & 3) != changeableValues) {
            result[headerBytes + 2] = readsDvd;
            result[headerBytes + 6] = canLock;
        }
        return result;
    }

    private byte[] tableOfContents(byte[] command) throws Sense.Failure {
        final int tracks = 0, sessions = 1;
        // Drivers from before MMC put the format into the control byte.
        int format = (command[2] & 0xf) != 0 ? command[2] & 0xf : command[9] >> 6 & 3;
        int firstTrack = format == tracks ? command[6] & 0xff : 1;
        require(format <= sessions && (firstTrack <= 1 || firstTrack == LEAD_OUT));
        boolean asTime = (command[1] & 2) != 0;
        ByteBuffer result = ByteBuffer.allocate(20).putShort((short) 0).put((byte) 1).put((byte) 1);
        if (firstTrack <= 1) {
            result.putInt(DATA_TRACK << 16 | 1 << 8).putInt(address(0, asTime));
        }
        if (format == tracks) {
            result.putInt(DATA_TRACK << 16 | LEAD_OUT << 8).putInt(address(blocks, asTime));
        }
        return Arrays.copyOf(
                result.putShort(0, (short) (result.position() - 2)).array(), result.position());
    }

    /** Returns a block's number, or its minute, second and frame; block 0 is at two seconds. */
    private static int address(long block, boolean asTime) {
        long seconds = block / 75 + 2;
        return (int)
                (asTime
                        ? Math.min(seconds / 60, 255) << 16 | seconds % 60 << 8 | block % 75
                        : block);
    }

    /** Returns the header and the only feature, the list of profiles. */
    private byte[] configuration() {
        final int cdRom = 0x08, dvdRom = 0x10, current = 1 << 8, persistentAndCurrent = 3 << 8;
        boolean dvd = blocks > CD_BLOCKS;
        return ByteBuffer.allocate(20)
                .putInt(16)
                .putInt(dvd ? dvdRom : cdRom)
                .putInt(persistentAndCurrent | 8)
                .putInt(dvdRom << 16 | (dvd ? current : 0))
                .putInt(cdRom << 16 | (dvd ? 0 : current))
                .array();
    }

    private static byte[] eventStatus(byte[] command) throws Sense.Failure {
        final int media = 4, noEvent = 0x80, discPresent = 2;
        require((command[1] & 1) != 0); // polled
        return (command[4] & 1 << media) != 0
                ? new byte[] {0, 6, media, 1 << media, 0, discPresent, 0, 0}
                : new byte[] {0, 2, (byte) noEvent, 1 << media};
    }

    private static byte[] discInformation(byte[] command) throws Sense.Failure {
        final int finalized = 0x0e, unrestricted = 0x20;
        require((command[1] & 7) == 0);
        return Arrays.copyOf(new byte[] {0, 32, finalized, 1, 1, 1, 1, unrestricted}, 34);
    }
}
