package io.queztl.node;

import io.queztl.api.VmDefinition;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.util.Set;
import java.util.function.Consumer;

/** Gives the VMs that a node restores or forks their id and name. A cluster has one of its own. */
public interface VmRegistry {
    /** The registry of a node by itself, whose store makes names unique. */
    VmRegistry NONE =
            new VmRegistry() {
                @Override
                public String run(VmDefinition vm, Consumer<String> progress, Creation creation)
                        throws IOException, InterruptedException {
                    return creation.create(VmStore.newId(), vm);
                }

                @Override
                public Set<String> namesElsewhere() {
                    return Set.of();
                }
            };

    /** Creates a VM in this node's store. */
    @FunctionalInterface
    interface Creation {
        /** Returns the VM's name. */
        String create(String id, VmDefinition vm) throws IOException, InterruptedException;
    }

    /** Registers a persistent VM that {@code creation} creates and starts, and returns its name. */
    String run(VmDefinition vm, Consumer<String> progress, Creation creation)
            throws IOException, InterruptedException;

    /** Frees the names, ports and addresses of the VMs that have just been deleted. */
    default void refresh() throws InterruptedException {}

    /** Returns the names of the VMs on other nodes. */
    Set<String> namesElsewhere() throws InterruptedException;
}
