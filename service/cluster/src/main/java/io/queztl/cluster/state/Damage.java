package io.queztl.cluster.state;

/** Why a node cannot run a VM from its own folder, although no user has removed the VM. */
public enum Damage {
    MISSING("its folder on node '%s' is missing"),
    UNREADABLE("its folder on node '%s' cannot be read"),
    OUTDATED("its folder on node '%s' is older than a checkpoint"),
    DISK("the data disk of node '%s' has failed");

    private final String clause;

    Damage(String clause) {
        this.clause = clause;
    }

    /** Returns a clause about a VM of a node. */
    public String on(String node) {
        return clause.formatted(node);
    }
}
