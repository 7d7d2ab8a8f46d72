package io.queztl.api.needs;

import io.queztl.vmm.config.DiskConfig;

/** What a spec cannot say about a VM's needs. */
public interface HostFacts {
    /** For the actions whose verdicts do not depend on these facts: all but those between nodes. */
    HostFacts NONE = new HostFacts() {};

    /** Whether a named network is of one node only. */
    default boolean isLocalNetwork(String name) {
        return false;
    }

    /** Whether a bridge is on every node, with the same network. */
    default boolean isClusterBridge(String name) {
        return false;
    }

    /** Whether another node would need a copy of a disk's file, apart from the VM's own files. */
    default boolean isUsersFile(DiskConfig disk) {
        return true;
    }

    /** Whether such a file has a backing file. */
    default boolean hasBacking(DiskConfig disk) {
        return false;
    }
}
