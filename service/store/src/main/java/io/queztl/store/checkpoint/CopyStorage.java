package io.queztl.store.checkpoint;

import io.queztl.store.journal.Segments;
import java.io.Closeable;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** The files of one {@link CheckpointCopy}. Tests replace them, to cut the power at any step. */
interface CopyStorage extends Closeable {
    /** Returns the root, after making it durable; null if there is none. */
    byte @Nullable [] root() throws IOException;

    /** Replaces the root atomically and durably. */
    void root(byte[] bytes) throws IOException;

    /** Returns the lowest epoch that may write. */
    long epoch() throws IOException;

    /** Sets that durably, also on a full disk. */
    void epoch(long epoch) throws IOException;

    /** Reads a slot; one that was never written reads as zeros. */
    void read(int slot, byte[] target) throws IOException;

    /** Writes a slot, which is durable after {@link #sync}. */
    void write(int slot, byte[] source) throws IOException;

    void sync() throws IOException;

    /** Returns the files of the journal. */
    Segments segments();

    /** Gives back the space of the slots from {@code from} up to {@code to}, if possible. */
    void release(int from, int to) throws IOException;
}
