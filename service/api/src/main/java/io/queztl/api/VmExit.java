package io.queztl.api;

import org.jspecify.annotations.Nullable;

/**
 * How a run of a VM ended.
 *
 * @param status as {@code queztl run} would have returned it; null if no run is recorded
 * @param outcome two or three words, such as {@code powered off}; null if {@code status} is
 * @param commanded whether the status is that of the guest's command
 */
public record VmExit(@Nullable Integer status, @Nullable String outcome, boolean commanded) {
    /** The result for a VM that has never been started, or is transient. */
    public static final VmExit UNKNOWN = new VmExit(null, null, false);
}
