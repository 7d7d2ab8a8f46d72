package io.queztl.api.cluster;

import io.queztl.base.CommandException;

/**
 * How a VM is migrated.
 *
 * @param check only check that the migration is possible
 * @param postCopy start the guest at the target early, and send the rest of its memory afterwards
 * @param lingerSeconds how long the source relays connections to the outside that were open
 * @param bytesPerSecond a limit for pre-copy; 0 for none
 */
public record MigrationOptions(
        boolean check, boolean postCopy, int lingerSeconds, long bytesPerSecond) {
    /** Pre-copy without a bandwidth limit. */
    public static final MigrationOptions DEFAULT = new MigrationOptions(false, false, 600, 0);

    /** Checks the numbers. */
    public MigrationOptions {
        if (lingerSeconds < 0 || bytesPerSecond < 0) {
            throw CommandException.usage("the linger time and the bandwidth must not be negative.");
        }
    }
}
