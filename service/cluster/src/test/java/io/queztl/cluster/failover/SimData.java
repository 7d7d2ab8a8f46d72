package io.queztl.cluster.failover;

import org.jspecify.annotations.Nullable;

/** What a simulated VM's local disks hold: a write, after those of its parent. */
final class SimData {
    private final @Nullable SimData parent;
    private final int writes;

    /** Creates empty disks. */
    SimData() {
        this(null, 0);
    }

    private SimData(@Nullable SimData parent, int writes) {
        this.parent = parent;
        this.writes = writes;
    }

    SimData written() {
        return new SimData(this, writes + 1);
    }

    /** Returns whether these disks have had all writes of others. */
    boolean has(SimData other) {
        SimData each = this;
        while (each != null && each.writes > other.writes) {
            each = each.parent;
        }
        return each == other;
    }
}
