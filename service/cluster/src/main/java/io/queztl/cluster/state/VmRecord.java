package io.queztl.cluster.state;

import io.queztl.api.VmDefinition;
import io.queztl.api.spec.PlacementSpec;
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
 * @param placement that of its definition
 * @param reason why it is on its node; null if a user migrated it there, or it is not known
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
        String origin,
        PlacementSpec placement,
        @Nullable Reason reason) {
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
        this(
                id,
                name,
                node,
                epoch,
                cpus,
                memoryBytes,
                definition,
                migration,
                node,
                PlacementSpec.DEFAULT,
                null);
    }

    /**
     * A migration that has begun, and is neither committed nor aborted.
     *
     * @param epoch the VM's epoch at the target
     */
    public record Migration(String id, String target, long epoch) {}

    /**
     * Why a VM is on its node.
     *
     * @param text for {@code queztl inspect}
     * @param movable whether rebalancing may migrate it
     */
    public record Reason(String text, boolean movable) {}

    /** Returns whether the VM is on a node, or is migrating to it. */
    public boolean isAt(String other) {
        return node.equals(other) || migration != null && migration.target().equals(other);
    }

    /** Returns whether rebalancing may migrate the VM. */
    public boolean isMovable() {
        return reason != null && reason.movable();
    }

    /** Returns whether a name is the VM's, or its group's. */
    public boolean isCalled(String other) {
        return name.equals(other) || other.equals(placement.group());
    }

    /** Returns a copy with another placement. */
    public VmRecord withPlacement(PlacementSpec other) {
        return new VmRecord(
                id,
                name,
                node,
                epoch,
                cpus,
                memoryBytes,
                definition,
                migration,
                origin,
                other,
                reason);
    }

    /** Returns a copy with another reason. */
    public VmRecord because(@Nullable Reason other) {
        return new VmRecord(
                id,
                name,
                node,
                epoch,
                cpus,
                memoryBytes,
                definition,
                migration,
                origin,
                placement,
                other);
    }

    /** Returns a copy with another node, epoch and migration. On another node it has no reason. */
    public VmRecord placed(String otherNode, long otherEpoch, @Nullable Migration other) {
        return new VmRecord(
                id,
                name,
                otherNode,
                otherEpoch,
                cpus,
                memoryBytes,
                definition,
                other,
                origin,
                placement,
                otherNode.equals(node) ? reason : null);
    }

    VmRecord named(String other) {
        return new VmRecord(
                id,
                other,
                node,
                epoch,
                cpus,
                memoryBytes,
                definition,
                migration,
                origin,
                placement,
                reason);
    }

    VmRecord defined(int otherCpus, long otherMemoryBytes, String other) {
        return new VmRecord(
                id,
                name,
                node,
                epoch,
                otherCpus,
                otherMemoryBytes,
                other,
                migration,
                origin,
                placement,
                reason);
    }
}
