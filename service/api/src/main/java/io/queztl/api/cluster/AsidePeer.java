package io.queztl.api.cluster;

import java.io.IOException;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** What a member tells the others about the outdated copies of VMs that it has set aside. */
public interface AsidePeer {
    /**
     * One copy. The components are JSON keys of REST; all but the id are null if its record is
     * damaged.
     *
     * @param vm the name that its VM had
     */
    record AsideCopy(
            String id, @Nullable String vm, @Nullable Instant time, @Nullable String reason) {}

    /** Returns this member's copies, by id. */
    List<AsideCopy> copies() throws IOException;
}
