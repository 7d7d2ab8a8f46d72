package io.queztl.guests.registry;

import java.io.IOException;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** A failure that may be gone the next time: a broken connection, a server that is busy. */
final class TransientException extends IOException {
    private static final long serialVersionUID = 1L;

    private final Duration wait;

    /**
     * @param wait how long the server asks to be left alone; zero if it does not
     */
    TransientException(String message, Duration wait, @Nullable Throwable cause) {
        super(message, cause);
        this.wait = wait;
    }

    /** How long the server asks to be left alone. */
    Duration waiting() {
        return wait;
    }
}
