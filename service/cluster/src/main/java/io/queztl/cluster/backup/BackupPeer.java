package io.queztl.cluster.backup;

import io.queztl.api.backup.BackupPlace;
import io.queztl.store.backup.ScheduleBook;
import org.jspecify.annotations.Nullable;

/** What members call for schedules and places. */
public interface BackupPeer {
    /** Has this node follow the schedules of a state; returns false if it has not got that yet. */
    boolean follow(long index) throws InterruptedException;

    /** Returns the place whose secrets have this id; null if this node does not have them. */
    @Nullable BackupPlace secrets(String id);

    /** Checks that this node reaches a place, and creates one that has never been used. */
    void prepare(BackupPlace place) throws InterruptedException;

    /**
     * Is called only while a member has 0.5.0. Merges its book into this node's, and returns the
     * result.
     */
    ScheduleBook exchange(ScheduleBook book);

    /** Only 0.5.0 calls this, before it creates a place. It is always granted. */
    boolean claim(String place, String member);

    /** Only 0.5.0 calls this, after it has created a place. */
    void release(String place, String member);
}
