package io.queztl.cluster.state;

/**
 * The section of the state that holds what failover has to remember of nodes and VMs. Immutable.
 */
public record Failovers() {
    /** The section before its first change. */
    public static final Failovers NONE = new Failovers();
}
