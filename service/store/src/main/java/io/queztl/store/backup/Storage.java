package io.queztl.store.backup;

import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Named files that appear whole and never change. One thread uses an instance. */
public interface Storage extends Closeable {
    /** In place of a size that a listing does not have. */
    long UNKNOWN_SIZE = -1;

    /**
     * The content of a place.
     *
     * @param files the size of each, by name
     * @param unreadable what the place has besides, and may be any file
     */
    record Listing(Map<String, Long> files, List<String> unreadable) {}

    /** Lists all files; fails rather than leaving one out in silence. */
    Listing list() throws IOException;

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

    /** Shows other instances that a backup is being read, until this one is closed or dies. */
    void markRead(String backup) throws IOException;

    /** Returns the backups that are being read, as of the last listing or later. */
    Set<String> beingRead() throws IOException;

    /** Removes the listed marks of a backup's readers, unless they are known to be alive. */
    void forgetReaders(String backup) throws IOException;
}
