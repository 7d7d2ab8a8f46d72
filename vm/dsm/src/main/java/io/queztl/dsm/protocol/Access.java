package io.queztl.dsm.protocol;

/** What a node may do with a page, in ascending order. */
public enum Access {
    /** Nothing: the content is elsewhere. */
    ABSENT,
    /** Read it, as other nodes may. */
    SHARED,
    /** Read and write it; no other node has it. */
    OWNED;

    /** Returns the access that reading or writing needs. */
    public static Access to(boolean write) {
        return write ? OWNED : SHARED;
    }

    /** Whether this allows all that {@code other} does. */
    public boolean covers(Access other) {
        return compareTo(other) >= 0;
    }
}
