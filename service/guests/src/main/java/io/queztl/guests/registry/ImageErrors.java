package io.queztl.guests.registry;

import java.io.IOException;
import java.nio.file.FileSystemException;

/** Describes failures to transfer or store an image. */
public final class ImageErrors {
    private ImageErrors() {}

    /** Returns the cause of a failure, as a clause for an error message. */
    public static String reason(IOException e) {
        if (e instanceof FileSystemException f) {
            return f.getFile()
                    + ": "
                    + (f.getReason() == null ? "permission denied" : f.getReason());
        }
        return e.getMessage() == null ? e.getClass().getSimpleName() : e.getMessage();
    }
}
