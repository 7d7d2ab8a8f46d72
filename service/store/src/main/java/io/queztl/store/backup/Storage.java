package io.queztl.store.backup;

import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Collection;
import java.util.Map;

/** Named files that appear whole and never change. One thread uses an instance. */
interface Storage extends Closeable {
    /** In place of a size that a listing does not have. */
    long UNKNOWN_SIZE = -1;

    /** Returns the size of each file, by name. */
    Map<String, Long> list() throws IOException;

    /** Returns a local file with a listed file's content, to be opened before the next call. */
    Path fetch(String name) throws IOException;

    /** Returns where to write a file before it is published. */
    Path draft(String name) throws IOException;

    /** Durably stores a draft under its name. */
    void publish(String name) throws IOException;

    /** Durably deletes listed files; their space may stay in use until {@link #reclaim}. */
    void delete(Collection<String> names) throws IOException;

    /** Frees the space of deleted files. */
    void reclaim() throws IOException;

    /** Returns true only if it is certain that no other instance with drafts is open. */
    boolean hasNoOtherWriter() throws IOException;
}
