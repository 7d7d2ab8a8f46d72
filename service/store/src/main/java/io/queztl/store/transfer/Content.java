package io.queztl.store.transfer;

import java.util.regex.Pattern;

/**
 * Identifies a file that does not change.
 *
 * @param digest 64 hexadecimal digits; see {@link ContentStore}
 * @param allocatedBytes about how much disk space it takes
 * @param modifiedNanos its modification time, since 1970; the checks of disk chains compare it
 */
public record Content(String digest, long allocatedBytes, long modifiedNanos) {
    private static final Pattern DIGEST = Pattern.compile("[0-9a-f]{64}");

    /** Checks the digest, which becomes a file name. */
    public Content {
        if (!isDigest(digest)) {
            throw new IllegalArgumentException("invalid digest");
        }
    }

    static boolean isDigest(String text) {
        return DIGEST.matcher(text).matches();
    }
}
