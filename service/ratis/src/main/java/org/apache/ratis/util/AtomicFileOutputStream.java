package org.apache.ratis.util;

import io.queztl.linux.DurableFiles;
import java.io.ByteArrayOutputStream;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.NullMarked;

/**
 * Replaces a small file when it is closed, wholly or not at all. Ratis stores its vote, its
 * configuration and the digests of snapshots with it.
 *
 * <p>It takes the place of Ratis's class of this name. That one also replaces the file after a
 * write has failed, so a full disk leaves an empty file, with which the voter cannot start. Nor
 * does it sync the folder, so a power cut can undo a vote.
 */
@NullMarked
public final class AtomicFileOutputStream extends ByteArrayOutputStream {
    private final File file;

    public AtomicFileOutputStream(File file) {
        this.file = file;
    }

    /** Returns the name under which a file is written, and which Ratis deletes after a crash. */
    public static File getTemporaryFile(File file) {
        return new File(file + ".tmp");
    }

    @Override
    public void close() throws IOException {
        Path part = Files.write(getTemporaryFile(file).toPath(), toByteArray());
        DurableFiles.publishOver(part, file.toPath());
    }
}
