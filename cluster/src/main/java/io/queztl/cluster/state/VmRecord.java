package io.queztl.cluster.state;

import io.queztl.api.VmDefinition;
import org.jspecify.annotations.Nullable;

/**
 * Where a persistent VM is. The VM's folder on that node has all else.
 *
 * @param node the only member that may run it
 * @param epoch raised by each migration; a folder with a lower one is stale
 * @param definition its {@link VmDefinition} as JSON text, which the state machine does not parse;
 *     empty if it is too large
 * @param migration null unless it is being migrated
 * @param origin the member on which it was first registered
 */
public record VmRecord(
        String id,
        String name,
        String node,
        long epoch,
        int cpus,
        long memoryBytes,
        String definition,
        @Nullable Migration migration,
        String origin) {
    /** Creates the record of a VM that was registered on {@code node}. */
    public VmRecord(
            String id,
            String name,
            String node,
            long epoch,
            int cpus,
            long memoryBytes,
            String definition,
            @Nullable Migration migration) {
        this(id, name, node, epoch, cpus, memoryBytes, definition, migration, node);
    }

    /**
     * A migration that has begun, and is neither committed nor aborted.
     *
     * @param epoch the VM's epoch at the target
     */
    public record Migration(String id, String target, long epoch) {}

    /** Returns a copy with another node, epoch and migration. */
    public VmRecord placed(String otherNode, long otherEpoch, @Nullable Migration other) {
        return new VmRecord(
                id, name, otherNode, otherEpoch, cpus, memoryBytes, definition, other, origin);
    }

    VmRecord named(String other) {
        return new VmRecord(
                id, other, node, epoch, cpus, memoryBytes, definition, migration, origin);
    }

    VmRecord defined(int otherCpus, long otherMemoryBytes, String other) {
        return new VmRecord(
                id, name, node, epoch, otherCpus, otherMemoryBytes, other, migration, origin);
    }
}
