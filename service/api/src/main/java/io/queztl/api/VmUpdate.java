package io.queztl.api;

import io.queztl.api.spec.PlacementSpec;
import io.queztl.api.spec.Restart;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Changes to a VM; a null component stays as it is.
 *
 * @param cpus the number of vCPUs; for a running VM, at most the maximum that it started with
 * @param memoryBytes RAM, with the same bound
 * @param limits in the syntax of {@code --limit}; they replace the limits of the same name
 * @param ha whether it fails over; a running VM can only begin to
 * @param add what the VM gets
 * @param remove what it loses, before that
 * @param storage {@code rbd:POOL}, to move the root disk of a stopped VM there
 * @param maxCpus the vCPUs up to which a stopped VM can grow once it runs
 * @param maxMemoryBytes likewise
 * @param restarts whether a stopped VM is to restart when its guest reboots
 */
public record VmUpdate(
        @Nullable String name,
        @Nullable Restart restart,
        @Nullable Long cpus,
        @Nullable Long memoryBytes,
        @Nullable String limits,
        PlacementSpec.@Nullable Ha ha,
        DeviceSet add,
        DeviceSet remove,
        @Nullable String storage,
        @Nullable Long maxCpus,
        @Nullable Long maxMemoryBytes,
        @Nullable Boolean restarts) {
    /** Changes nothing. */
    public static final VmUpdate NONE = new VmUpdate(null, null, null, null, null);

    /** Creates an update that leaves failover as it is. */
    public VmUpdate(
            @Nullable String name,
            @Nullable Restart restart,
            @Nullable Long cpus,
            @Nullable Long memoryBytes,
            @Nullable String limits) {
        this(name, restart, cpus, memoryBytes, limits, null);
    }

    /** Creates an update that leaves the devices as they are. */
    public VmUpdate(
            @Nullable String name,
            @Nullable Restart restart,
            @Nullable Long cpus,
            @Nullable Long memoryBytes,
            @Nullable String limits,
            PlacementSpec.@Nullable Ha ha) {
        this(
                name,
                restart,
                cpus,
                memoryBytes,
                limits,
                ha,
                DeviceSet.NONE,
                DeviceSet.NONE,
                null,
                null,
                null,
                null);
    }

    /** Returns a copy that also adds devices. */
    public VmUpdate adding(DeviceSet other) {
        return edited(draft -> draft.add = other);
    }

    /** Returns a copy that also removes devices. */
    public VmUpdate removing(DeviceSet other) {
        return edited(draft -> draft.remove = other);
    }

    /** Returns a copy that also moves the root disk. */
    public VmUpdate withStorage(@Nullable String other) {
        return edited(draft -> draft.storage = other);
    }

    /** Whether it adds or removes anything. */
    public boolean changesDevices() {
        return !add.isEmpty() || !remove.isEmpty();
    }

    /** Returns a copy that also sets the failover mode. */
    public VmUpdate withHa(PlacementSpec.@Nullable Ha other) {
        return edited(draft -> draft.ha = other);
    }

    /** Returns a copy that also renames the VM. */
    public VmUpdate withName(@Nullable String other) {
        return edited(draft -> draft.name = other);
    }

    /** Returns a copy that also sets the restart policy. */
    public VmUpdate withRestart(@Nullable Restart other) {
        return edited(draft -> draft.restart = other);
    }

    /** Returns a copy that also sets vCPUs and memory. */
    public VmUpdate withSize(@Nullable Long otherCpus, @Nullable Long otherMemoryBytes) {
        return edited(draft -> {
            draft.cpus = otherCpus;
            draft.memoryBytes = otherMemoryBytes;
        });
    }

    /** Returns a copy that also sets the maximums. */
    public VmUpdate withMaximum(@Nullable Long otherCpus, @Nullable Long otherMemoryBytes) {
        return edited(draft -> {
            draft.maxCpus = otherCpus;
            draft.maxMemoryBytes = otherMemoryBytes;
        });
    }

    /** Whether it sets a maximum. */
    public boolean changesMaximum() {
        return maxCpus != null || maxMemoryBytes != null;
    }

    /** Returns a copy that also sets limits. */
    public VmUpdate withLimits(@Nullable String other) {
        return edited(draft -> draft.limits = other);
    }

    /** Returns a copy that also sets what a reboot does. */
    public VmUpdate withRestarts(@Nullable Boolean other) {
        return edited(draft -> draft.restarts = other);
    }

    private VmUpdate edited(Consumer<Draft> edit) {
        Draft draft = new Draft();
        edit.accept(draft);
        return new VmUpdate(
                draft.name,
                draft.restart,
                draft.cpus,
                draft.memoryBytes,
                draft.limits,
                draft.ha,
                draft.add,
                draft.remove,
                draft.storage,
                draft.maxCpus,
                draft.maxMemoryBytes,
                draft.restarts);
    }

    /** The components, while a copy is made. */
    private final class Draft {
        @Nullable String name = name();
        @Nullable Restart restart = restart();
        @Nullable Long cpus = cpus();
        @Nullable Long memoryBytes = memoryBytes();
        @Nullable String limits = limits();
        PlacementSpec.@Nullable Ha ha = ha();
        DeviceSet add = add();
        DeviceSet remove = remove();
        @Nullable String storage = storage();
        @Nullable Long maxCpus = maxCpus();
        @Nullable Long maxMemoryBytes = maxMemoryBytes();
        @Nullable Boolean restarts = restarts();
    }
}
