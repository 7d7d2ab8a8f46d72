package io.queztl.cluster.state;

/** The section of the state that holds the disk volumes. Immutable. */
public record Volumes() {
    /** The section before its first change. */
    public static final Volumes NONE = new Volumes();
}
