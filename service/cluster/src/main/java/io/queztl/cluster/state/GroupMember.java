package io.queztl.cluster.state;

/**
 * A VM of a group. It is recorded before the VM is created, and dropped after the VM is deleted.
 *
 * @param id the VM's id
 * @param number unique in the group, and higher for a younger member; it ends the VM's name
 * @param node where it is created; after a migration, only its {@link VmRecord} knows its node
 * @param revision the number of the {@link Group.Revision} that it runs
 */
public record GroupMember(String id, long number, String node, long revision, Phase phase) {
    /** A member passes through these in order, and may skip {@link #SERVING}. */
    public enum Phase {
        /** Its node creates it, or it is not healthy yet. */
        STARTING,
        /** It gets new connections. */
        SERVING,
        /** It gets no new connections; its node deletes it when the open ones have ended. */
        DRAINING
    }

    /** Returns a copy in another phase. */
    public GroupMember in(Phase other) {
        return new GroupMember(id, number, node, revision, other);
    }

    /** Returns the node that has the VM now, or is to create it. */
    public String nodeIn(ClusterState state) {
        return state.vms().get(id) instanceof VmRecord vm ? vm.node() : node;
    }
}
