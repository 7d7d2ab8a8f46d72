package io.queztl.vmm.config;

import io.queztl.images.disk.CephException;
import io.queztl.images.disk.ImageException;
import io.queztl.linux.Reasons;
import java.io.IOException;

/** What to tell the user about a file or socket of the host that cannot be used. */
public final class FileFailure {
    private FileFailure() {}

    /**
     * Returns the complete error message.
     *
     * @param what what failed, such as "the disk x cannot be read"; omitted if the exception names
     *     the disk itself
     */
    public static String message(String what, IOException e) {
        return (e instanceof ImageException || e instanceof CephException ? "" : what + ": ")
                + Reasons.of(e)
                + ".";
    }
}
