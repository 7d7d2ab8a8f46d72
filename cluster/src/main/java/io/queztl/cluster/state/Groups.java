package io.queztl.cluster.state;

/** The section of the state that holds the groups of VMs. Immutable. */
public record Groups() {
    /** The section before its first change. */
    public static final Groups NONE = new Groups();
}
