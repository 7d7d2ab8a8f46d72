package io.queztl.api;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import org.jspecify.annotations.Nullable;

/**
 * The identity of a VM.
 *
 * @param id null for a transient VM
 */
public record VmRef(@Nullable String id, String name) {
    /**
     * Returns the id, for an operation that needs a persistent VM.
     *
     * @throws CommandException if the VM is transient
     */
    public String persistentId() {
        if (id == null) {
            throw notPersistent(name);
        }
        return id;
    }

    /** Returns the error for an operation that a transient VM does not support. */
    public static CommandException notPersistent(String name) {
        return new CommandException(
                ErrorCode.NOT_FOUND,
                "VM '%s' is not persistent: it exists only while it runs; 'queztl stop %s' ends it."
                        .formatted(name, name));
    }

    /** Returns the string that identifies the VM most exactly in calls of {@link Node}. */
    public String key() {
        return id == null ? name : id;
    }
}
