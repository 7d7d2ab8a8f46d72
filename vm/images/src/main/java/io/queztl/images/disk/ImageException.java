package io.queztl.images.disk;

import java.io.IOException;

/** An image cannot be used as asked; the message is one sentence for the user. */
public final class ImageException extends IOException {
    private static final long serialVersionUID = 1L;

    /** Creates the exception with an error message for the user. */
    public ImageException(String message) {
        super(message);
    }
}
