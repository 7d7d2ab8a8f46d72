package io.queztl.base;

import org.jspecify.annotations.Nullable;

/**
 * Failures that a caller tells apart from others with the same {@link ErrorCode}. The names are
 * transmitted beside the code, as optional text, so that versions may differ in which they know.
 */
public enum ErrorDetail {
    /** The user has cancelled a migration. */
    MIGRATION_CANCELLED;

    /** Returns the one with a name; null if there is none. */
    public static @Nullable ErrorDetail named(@Nullable Object name) {
        for (ErrorDetail each : values()) {
            if (each.name().equals(name)) {
                return each;
            }
        }
        return null;
    }
}
