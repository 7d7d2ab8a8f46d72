package io.queztl.cluster.backup;

import io.queztl.api.backup.BackupPlace;
import io.queztl.store.backup.ScheduleBook;

/** What members call to agree on schedules and places. */
public interface BackupPeer {
    /** Merges a member's book into this node's, and returns the result. */
    ScheduleBook exchange(ScheduleBook book);

    /** Returns whether a member may create the place with this key, as far as this node goes. */
    boolean claim(String place, String member);

    /** Ends a claim. */
    void release(String place, String member);

    /** Checks that this node reaches a place, and creates one that has never been used. */
    void prepare(BackupPlace place) throws InterruptedException;
}
