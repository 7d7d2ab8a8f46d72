package io.queztl.api.cluster;

import io.queztl.api.spec.AcceleratorChoice;
import io.queztl.base.CommandException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * How a VM is migrated.
 *
 * @param check only check that the migration is possible
 * @param postCopy start the guest at the target early, and send the rest of its memory afterwards
 * @param lingerSeconds how long the source relays connections to the outside that were open
 * @param bytesPerSecond a limit for copying files and for pre-copy; 0 for none
 * @param shared absolute folders, and names of volumes, that are the same storage on both nodes
 * @param accelerator for the rest of this run; null for the one that the VM has requested
 * @param byOwner the program that owns the VM asks for it; only then may the VM leave its node
 */
public record MigrationOptions(
        boolean check,
        boolean postCopy,
        int lingerSeconds,
        long bytesPerSecond,
        List<String> shared,
        @Nullable AcceleratorChoice accelerator,
        boolean byOwner) {
    /** Pre-copy without a bandwidth limit. */
    public static final MigrationOptions DEFAULT = new MigrationOptions(false, false, 600, 0);

    /** Creates options for nodes that share no storage. */
    public MigrationOptions(
            boolean check, boolean postCopy, int lingerSeconds, long bytesPerSecond) {
        this(check, postCopy, lingerSeconds, bytesPerSecond, List.of());
    }

    /** Creates options that keep the VM's accelerator. */
    public MigrationOptions(
            boolean check,
            boolean postCopy,
            int lingerSeconds,
            long bytesPerSecond,
            List<String> shared) {
        this(check, postCopy, lingerSeconds, bytesPerSecond, shared, null);
    }

    /** Creates the options of a caller that does not own the VM. */
    public MigrationOptions(
            boolean check,
            boolean postCopy,
            int lingerSeconds,
            long bytesPerSecond,
            List<String> shared,
            @Nullable AcceleratorChoice accelerator) {
        this(check, postCopy, lingerSeconds, bytesPerSecond, shared, accelerator, false);
    }

    /** Checks the numbers. */
    public MigrationOptions {
        shared = List.copyOf(shared);
        if (lingerSeconds < 0 || bytesPerSecond < 0) {
            throw CommandException.usage("the linger time and the bandwidth must not be negative.");
        }
    }
}
