package io.queztl.api;

import io.queztl.base.CommandException;
import org.jspecify.annotations.Nullable;

/**
 * Which copies of a running VM to start.
 *
 * @param copies how many, from 1 to {@link #MAX_COPIES}
 * @param prefix what precedes the number in their names; null for the VM's name
 * @param autoRemove the copies are transient: their disks are deleted when they end
 */
public record ForkOptions(int copies, @Nullable String prefix, boolean autoRemove) {
    /** The most copies of one call. */
    public static final int MAX_COPIES = 1000;

    /** The label of a persistent fork; its value is the name that the parent had. */
    public static final String LABEL = "io.queztl.fork-of";

    /** Checks the number of copies. */
    public ForkOptions {
        if (copies < 1 || copies > MAX_COPIES) {
            throw CommandException.usage(
                    "invalid number of copies %d; expected 1 to %d.".formatted(copies, MAX_COPIES));
        }
    }

    /** Returns the options for persistent copies that are named after the VM. */
    public static ForkOptions of(int copies) {
        return new ForkOptions(copies, null, false);
    }

    /** Returns a copy for transient or persistent VMs. */
    public ForkOptions withAutoRemove(boolean other) {
        return new ForkOptions(copies, prefix, other);
    }
}
