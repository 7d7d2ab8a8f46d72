package io.queztl.images.partition;

import java.io.IOException;

/**
 * A disk's content is damaged or of a kind that is not read; the message is an error message
 * without subject and full stop, such as "its root directory is damaged".
 */
public final class DiskFormatException extends IOException {
    private static final long serialVersionUID = 1L;

    /** Creates the exception with a message formatted by {@link String#format}. */
    public DiskFormatException(String format, Object... arguments) {
        super(format.formatted(arguments));
    }
}
