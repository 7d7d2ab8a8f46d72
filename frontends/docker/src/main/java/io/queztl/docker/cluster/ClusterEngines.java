package io.queztl.docker.cluster;

import io.queztl.api.Node;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** What an engine knows of its node's cluster. No method changes the cluster's state. */
public interface ClusterEngines {
    /**
     * Where a VM is, according to this node's copy of the cluster's state.
     *
     * @param otherNodes its node, and the target of its migration, without this node
     * @param migrating whether a migration is in progress
     */
    record Placement(String id, String name, List<String> otherNodes, boolean migrating) {}

    /** Returns the name of this node; null without a cluster. */
    @Nullable String self();

    /** Returns null if the cluster has no record of the VM. */
    @Nullable Placement placement(String id);

    /** Lists the VMs that were created on this node, and are on another one or are migrating. */
    List<Placement> migrated();

    /** Returns the engine of another node. */
    Engine engine(String node);

    /** Returns a node whose calls reach every VM, and whose streams follow a migration. */
    Node node();

    /** Returns the view of a node that is in no cluster. */
    static ClusterEngines none(Node local) {
        return new ClusterEngines() {
            @Override
            public @Nullable String self() {
                return null;
            }

            @Override
            public @Nullable Placement placement(String id) {
                return null;
            }

            @Override
            public List<Placement> migrated() {
                return List.of();
            }

            @Override
            public Engine engine(String node) {
                throw new IllegalArgumentException("there is no node '%s'".formatted(node));
            }

            @Override
            public Node node() {
                return local;
            }
        };
    }
}
