package io.queztl.cluster.state;

import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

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
     */
    public record Holders(List<String> complete, List<String> pending) {
        /** No nodes. */
        public static final Holders NONE = new Holders(List.of(), List.of());

        /** Sorts the lists. */
        public Holders {
            complete = complete.stream().sorted().toList();
            pending = pending.stream().sorted().toList();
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
        return vms.getOrDefault(vm, Holders.NONE);
    }

    /** Returns the nodes that can restore a VM; none while it is not protected yet. */
    public List<String> holders(String vm) {
        return of(vm).complete();
    }
}
