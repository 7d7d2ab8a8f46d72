package io.queztl.api;

import io.queztl.api.needs.VmNeeds;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.HealthCheckSpec;
import io.queztl.api.spec.PlacementSpec;
import io.queztl.api.spec.Restart;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.vmm.config.AgentConfig;
import io.queztl.vmm.config.DeviceConfig;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * All that a node needs to create a VM. {@link VmDefinitionJson} reads and writes it.
 *
 * @param spec the machine, its guest and its name
 * @param restart when the VM is restarted after it has ended
 * @param health overrides of the image's health check; null for none, {@link
 *     HealthCheckSpec#DISABLED} to run no check
 * @param labels free-form metadata of a persistent VM
 * @param autoRemove the VM is transient: nothing of it is stored
 * @param folder where relative paths of the spec start; null for the node's working directory
 * @param node the cluster member on which to create the VM, or {@link #LOCAL}; null to let the
 *     cluster choose. It is not stored.
 * @param placement where a cluster may run it
 */
public record VmDefinition(
        VmSpec spec,
        Restart restart,
        @Nullable HealthCheckSpec health,
        Map<String, String> labels,
        boolean autoRemove,
        @Nullable Path folder,
        @Nullable String node,
        PlacementSpec placement) {
    /** In place of a node's name: this node, without a record in its cluster. */
    public static final String LOCAL = ".";

    /** Creates a definition that requests no node. */
    public VmDefinition(
            VmSpec spec,
            Restart restart,
            @Nullable HealthCheckSpec health,
            Map<String, String> labels,
            boolean autoRemove,
            @Nullable Path folder) {
        this(spec, restart, health, labels, autoRemove, folder, null);
    }

    /** Creates a definition with the default placement. */
    public VmDefinition(
            VmSpec spec,
            Restart restart,
            @Nullable HealthCheckSpec health,
            Map<String, String> labels,
            boolean autoRemove,
            @Nullable Path folder,
            @Nullable String node) {
        this(spec, restart, health, labels, autoRemove, folder, node, PlacementSpec.DEFAULT);
    }

    /** Copies the labels. */
    public VmDefinition {
        labels = Map.copyOf(labels);
    }

    /** Returns a persistent VM without restart policy or labels, with its image's health check. */
    public static VmDefinition of(VmSpec spec) {
        return new VmDefinition(spec, Restart.NO, null, Map.of(), false, null);
    }

    /** Returns a copy with another spec. */
    public VmDefinition withSpec(VmSpec other) {
        return new VmDefinition(
                other, restart, health, labels, autoRemove, folder, node, placement);
    }

    /** Returns a copy with another name; null for any free name. */
    public VmDefinition named(@Nullable String name) {
        return withSpec(spec.named(name));
    }

    /** Returns a copy with another restart policy. */
    public VmDefinition withRestart(Restart other) {
        return new VmDefinition(spec, other, health, labels, autoRemove, folder, node, placement);
    }

    /** Returns a copy with another health check. */
    public VmDefinition withHealth(@Nullable HealthCheckSpec other) {
        return new VmDefinition(spec, restart, other, labels, autoRemove, folder, node, placement);
    }

    /** Returns a copy with other labels. */
    public VmDefinition withLabels(Map<String, String> other) {
        return new VmDefinition(spec, restart, health, other, autoRemove, folder, node, placement);
    }

    /** Returns a copy that is transient or persistent. */
    public VmDefinition withAutoRemove(boolean other) {
        return new VmDefinition(spec, restart, health, labels, other, folder, node, placement);
    }

    /** Returns a copy whose relative paths start in another folder. */
    public VmDefinition withFolder(@Nullable Path other) {
        return new VmDefinition(spec, restart, health, labels, autoRemove, other, node, placement);
    }

    /** Returns a copy that requests another node. */
    public VmDefinition withNode(@Nullable String other) {
        return new VmDefinition(
                spec, restart, health, labels, autoRemove, folder, other, placement);
    }

    /** Returns a copy with another placement. */
    public VmDefinition withPlacement(PlacementSpec other) {
        return new VmDefinition(spec, restart, health, labels, autoRemove, folder, node, other);
    }

    /**
     * Returns the health check that the runner completes with the image's and runs; null if the VM
     * runs none.
     */
    public @Nullable HealthCheckSpec effectiveHealth() {
        if (!supportsHealthChecks() || health != null && health.disabled()) {
            return null;
        }
        if (!(spec.guest() instanceof Guest.Image image)) {
            return health;
        }
        String user = image.changes().user();
        HealthCheckSpec defaults =
                new HealthCheckSpec(List.of(), List.of(), user == null ? "" : user, 0, 0, 0, 0, 0);
        return health == null ? defaults : health.or(defaults);
    }

    /** The agent runs the checks, and only a guest with Queztl's init has one. */
    private boolean supportsHealthChecks() {
        Guest guest = spec.guest();
        if (!guest.ours() || guest instanceof Guest.Image image && image.init()) {
            return false;
        }
        for (DeviceConfig device : spec.devices()) {
            if (device instanceof AgentConfig) {
                return true;
            }
        }
        return false;
    }

    /**
     * Rejects settings that could not be applied. The constructor does not, so that a stored VM can
     * always be read.
     *
     * @throws CommandException if the components contradict each other
     */
    public void validate() {
        placement.validate();
        VmNeeds.requireRunnable(spec);
        if (placement.failsOver() && spec.members() > 1) {
            throw CommandException.usage(
                    "--ha cannot be used with --nodes; use --restart instead.");
        }
        if (placement.hasRules() && (autoRemove || LOCAL.equals(node))) {
            throw CommandException.usage(
                    "node labels, affinity and anti-affinity need a VM with a record in the cluster; use -d without --rm and --local.");
        }
        if (autoRemove && !restart.equals(Restart.NO)) {
            throw CommandException.usage(
                    "an auto-removed VM cannot have a restart policy; leave one of them out.");
        }
        if (health == null || health.disabled() || health.equals(HealthCheckSpec.NONE)) {
            return;
        }
        if (!supportsHealthChecks()) {
            throw CommandException.usage(
                    "a health check needs a guest with Queztl's init and the device 'agent';"
                            + " add the device or leave 'health' out.");
        }
        try {
            if (health.check() == null && !(spec.guest() instanceof Guest.Image)) {
                throw CommandException.usage(
                        "the health check has no command, and no image supplies one; add 'test'.");
            }
        } catch (IllegalArgumentException e) {
            throw CommandException.usage("invalid health check: %s.".formatted(e.getMessage()));
        }
    }
}
