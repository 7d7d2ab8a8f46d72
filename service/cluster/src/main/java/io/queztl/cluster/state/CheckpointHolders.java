package io.queztl.cluster.state;

import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The section of the state that says which nodes keep the disk checkpoints of each VM. It changes
 * when a holder is added, falls behind or is replaced, and not with each checkpoint. Immutable.
 *
 * @param vms by id; the entry of a VM without a record is void
 */
public record CheckpointHolders(Map<String, Holders> vms) {
    /** The section before its first change. */
    public static final CheckpointHolders NONE = new CheckpointHolders(Map.of());

    /**
     * The nodes that receive one VM's checkpoints.
     *
     * @param complete those that are up to date, and so can restore the VM
     * @param pending those that have no checkpoint yet, or have fallen behind
     * @param quorum only in the state; see {@link CheckpointHolders#quorum}
     */
    public record Holders(List<String> complete, List<String> pending, @Nullable Quorum quorum) {
        /** No nodes. */
        public static final Holders NONE = new Holders(List.of(), List.of());

        /** Creates the lists alone. */
        public Holders(List<String> complete, List<String> pending) {
            this(complete, pending, null);
        }

        /** Sorts the lists. */
        public Holders {
            complete = complete.stream().sorted().toList();
            pending = pending.stream().sorted().toList();
        }

        /** Returns the lists with the nodes of a quorum as complete ones, so that they stay. */
        public Holders with(@Nullable Quorum other) {
            List<String> kept = other == null ? List.of() : other.nodes();
            return new Holders(
                    Stream.concat(complete.stream(), kept.stream()).distinct().toList(),
                    pending.stream().filter(node -> !kept.contains(node)).toList());
        }

        /** Returns the nodes of both lists. */
        public List<String> all() {
            return Stream.concat(complete.stream(), pending.stream()).toList();
        }
    }

    /** Copies the map. */
    public CheckpointHolders {
        vms = Map.copyOf(vms);
    }

    /** Returns the nodes that receive a VM's checkpoints. */
    public Holders of(String vm) {
        Holders entry = vms.getOrDefault(vm, Holders.NONE);
        return new Holders(entry.complete(), entry.pending());
    }

    /** Returns where a VM's flushed writes are; null if it has only its checkpoints. */
    public @Nullable Quorum quorum(String vm) {
        return vms.getOrDefault(vm, Holders.NONE).quorum();
    }

    /** Returns a state in which a VM has other entries, and no removed VM has any. */
    static ClusterState set(
            ClusterState state, String vm, Holders holders, @Nullable Quorum quorum) {
        Holders kept = holders.with(quorum);
        Map<String, Holders> vms =
                ClusterState.with(
                        state.checkpoints().vms,
                        vm,
                        kept.all().isEmpty() && quorum == null
                                ? null
                                : new Holders(kept.complete(), kept.pending(), quorum));

        vms.keySet().retainAll(state.vms().keySet());

        return state.withCheckpoints(new CheckpointHolders(vms));
    }

    /** Returns the nodes that can restore a VM; none while it is not protected yet. */
    public List<String> holders(String vm) {
        return of(vm).complete();
    }
}
