package io.queztl.guests.registry;

import java.io.IOException;

/** The registry lacks an image, or does not show it to this user. */
public final class NoSuchImageException extends IOException {
    private static final long serialVersionUID = 1L;

    NoSuchImageException(String message) {
        super(message);
    }
}
