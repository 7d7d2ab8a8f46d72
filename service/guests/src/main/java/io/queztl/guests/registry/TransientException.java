package io.queztl.guests.registry;

import java.io.IOException;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** A failure that a retry may fix, such as a broken connection or a busy server. */
final class TransientException extends IOException {
    private static final long serialVersionUID = 1L;

    private final Duration wait;

    /**
     * @param wait the delay that the server requested; zero if none
     */
    TransientException(String message, Duration wait, @Nullable Throwable cause) {
        super(message, cause);
        this.wait = wait;
    }

    /** Returns the delay that the server requested. */
    Duration waiting() {
        return wait;
    }
}
