package io.queztl.emulator.bytecode;

import org.jspecify.annotations.Nullable;

/** A CALL in a region. */
final class CallSite {
    /** Distance of the target from the region's first page in bytes, unless it is computed. */
    final int target;

    /** Distance of the return address. */
    final int behind;

    /** Number of the instruction in the region. */
    final int at;

    /** What was entered last. */
    @Nullable RegionEntry entry;

    /** If that is of a region that does nothing but jump: what it led to last. */
    @Nullable RegionEntry through;

    CallSite(int target, int behind, int at) {
        this.target = target;
        this.behind = behind;
        this.at = at;
    }
}
