package io.queztl.vmm.migration;

import org.jspecify.annotations.Nullable;

/** The kinds of frames in a migration stream; docs/formats/migration.md has their fields. */
enum FrameType {
    // In both directions.
    HEARTBEAT(1, 0),
    ERROR(2, FrameType.MAX_ERROR),
    EXTENSION(3, ExtensionOutput.MAX_MESSAGE + 4),

    // From the source.
    OFFER(16, 1 << 16),
    SETUP_END(17, 0),
    PAGES(18, FrameType.MAX_DATA + 4),
    ZERO_PAGES(19, 8),
    DISK_DATA(20, FrameType.MAX_DATA + 12),
    DISK_ZEROES(21, 20),
    DISK_FLUSH(22, 0),
    /** The largest part is a screen, with up to 128 MiB of pixels and 4 MiB of page lists. */
    PART(23, 136 << 20),
    POWER_ON_PAGES(24, FrameType.MAX_DATA + 4),
    POWER_ON(25, 8),
    REHEARSAL(26, 8),
    HOT_CODE(27, 4 << 20),
    ROUND_END(28, 0),
    ABSENT_PAGES(29, 8),
    FINAL_STATE(30, 25),
    GO(31, 0),
    END(32, 0),

    // From the target.
    BUILT(64, 0),
    ROUND_DONE(65, 0),
    READY(66, 0),
    RAN(67, 8),
    COMPLETE(68, 0),
    PAGE_REQUEST(69, 8);

    /** Bytes of memory or disk content in one frame, at most. */
    static final int MAX_DATA = 256 << 10;

    static final int MAX_ERROR = 4096;

    private static final @Nullable FrameType[] BY_CODE = new FrameType[256];

    static {
        for (FrameType type : values()) {
            BY_CODE[type.code] = type;
        }
    }

    final int code;

    /** The length of the longest payload. */
    final int maxBytes;

    FrameType(int code, int maxBytes) {
        this.code = code;
        this.maxBytes = maxBytes;
    }

    static FrameType of(byte code) throws MigrationException {
        FrameType type = BY_CODE[code & 0xff];
        if (type == null) {
            throw MigrationException.malformed(
                    "unknown frame type %d; the other side may run a newer Queztl"
                            .formatted(code & 0xff));
        }
        return type;
    }

    /** The error for a frame of this type where the protocol has none. */
    MigrationException unexpected() {
        return MigrationException.malformed("unexpected frame " + this);
    }
}
