package io.queztl.api;

import org.jspecify.annotations.Nullable;

/**
 * The identity of a VM.
 *
 * @param id null for a transient VM
 */
public record VmRef(@Nullable String id, String name) {
    /** Returns the string that identifies the VM most exactly in calls of {@link Node}. */
    public String key() {
        return id == null ? name : id;
    }
}
