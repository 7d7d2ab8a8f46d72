package io.queztl.cluster.raft;

import io.queztl.cluster.replica.Entry;
import io.queztl.cluster.replica.Update;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** What members call on each other. Each method returns what a caller at {@code position} lacks. */
public interface Replication {
    /**
     * Commits an entry. Returns null, and has not logged it, unless this member is the leader and a
     * majority has just confirmed that.
     */
    @Nullable Update commit(Entry entry, long position) throws InterruptedException;

    /** Returns all that was committed before the call, or null unless this is the leader. */
    @Nullable Update read(long position) throws InterruptedException;

    /** Passes a {@link #commit}, or without an entry a {@link #read}, on to another member. */
    @Nullable Update relay(String voter, @Nullable Entry entry, long position)
            throws InterruptedException;

    /** Returns Raft's current term, or 0 unless this member's Raft server runs for a seat. */
    long term(long seat);

    /**
     * Returns Ratis's stored configuration entry in Base64; empty unless the server of a seat runs
     * and has one.
     */
    String configuration(long seat);

    /** Returns what this member has, as soon as that is more or the time is over. */
    Update follow(long position, Duration timeout) throws InterruptedException;
}
