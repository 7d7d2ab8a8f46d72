package io.queztl.cluster.state;

/** The section of the state that holds the disk checkpoints of VMs. Immutable. */
public record Checkpoints() {
    /** The section before its first change. */
    public static final Checkpoints NONE = new Checkpoints();
}
