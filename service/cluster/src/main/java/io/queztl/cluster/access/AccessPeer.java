package io.queztl.cluster.access;

import io.queztl.api.access.AuditEntry;
import java.io.IOException;
import java.util.List;

/** What members ask each other about tokens and the audit log. */
public interface AccessPeer {
    /** Waits briefly for the state with an index, and returns the index that this member has. */
    long awaitState(long index) throws InterruptedException;

    /** Returns the newest entries of this member's own log. */
    List<AuditEntry> entries(int limit) throws IOException;
}
