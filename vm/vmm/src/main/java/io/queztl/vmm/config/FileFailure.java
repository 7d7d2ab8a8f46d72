package io.queztl.vmm.config;

import io.queztl.images.disk.CephException;
import io.queztl.images.disk.ImageException;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.NoSuchFileException;

/** What to tell the user about a file or socket of the host that cannot be used. */
public final class FileFailure {
    private FileFailure() {}

    /** Returns the reason, as the end of an error message. */
    public static String reason(IOException e) {
        return switch (e) {
            case NoSuchFileException n -> "no such file";
            case AccessDeniedException a -> "permission denied";
            default -> String.valueOf(e.getMessage());
        };
    }

    /**
     * Returns the complete error message.
     *
     * @param what what failed, such as "the disk x cannot be read"; omitted if the exception names
     *     the disk itself
     */
    public static String message(String what, IOException e) {
        return (e instanceof ImageException || e instanceof CephException ? "" : what + ": ")
                + reason(e)
                + ".";
    }
}
