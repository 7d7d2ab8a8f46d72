package io.queztl.images.disk;

import java.io.IOException;

/** Keeps the changes of a machine's {@link MirroredImage}s elsewhere, in one order. Thread-safe. */
public interface DiskMirror {
    /** Takes a change that has been made locally; waits while too many are still to be sent. */
    void append(DiskChange change);

    /** Begins to make all changes so far durable, and returns what to {@link #awaitSync}. */
    long beginSync();

    /**
     * Waits until those changes are durable.
     *
     * @throws IOException if the machine ends first
     */
    void awaitSync(long number) throws IOException;

    /** A disk has been attached, of which the mirror has no copy. The guest cannot see it yet. */
    void diskAdded();
}
