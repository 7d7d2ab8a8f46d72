package io.queztl;

/**
 * An amount of memory.
 *
 * @param count in units of 1,048,576 bytes
 */
public record MiB(long count) {
    /** Checks that the amount is positive. */
    public MiB {
        if (count < 1) {
            throw new IllegalArgumentException(
                    "an amount of memory must be positive, not " + count);
        }
    }

    /** Returns this many mebibytes. */
    public static MiB of(long count) {
        return new MiB(count);
    }

    /** Saturates, so that an absurd amount is refused as too large instead of wrapping around. */
    long bytes() {
        return Math.min(count, Long.MAX_VALUE >> 20) << 20;
    }
}
