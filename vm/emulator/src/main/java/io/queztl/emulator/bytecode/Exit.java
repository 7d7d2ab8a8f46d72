package io.queztl.emulator.bytecode;

import org.jspecify.annotations.Nullable;

/** A jump out of a region. */
final class Exit {
    /** What becomes of the vCPU. */
    enum Kind {
        /** The vCPU continues in the region at the target, if there is one. */
        LINKED,
        /** Control returns to the code that runs the vCPU, which checks its state. */
        LEFT,
        /** The interpreter runs the instruction at the target, and those behind it in its block. */
        UNUSUAL
    }

    final Kind kind;

    /** Distance of the target from the region's first page in bytes, unless it is computed. */
    final int distance;

    /** Instructions of the part that are counted but not done. */
    final int notDone;

    /** Number of the instruction in the region. */
    final int at;

    /** What was entered last. */
    @Nullable RegionEntry entry;

    Exit(Kind kind, int distance, int notDone, int at) {
        this.kind = kind;
        this.distance = distance;
        this.notDone = notDone;
        this.at = at;
    }
}
