package io.queztl.images.tar;

import java.io.IOException;

/** An archive is rejected. The message is a clause that callers complete. */
public final class TarException extends IOException {
    private static final long serialVersionUID = 1L;

    TarException(String message) {
        super(message);
    }
}
