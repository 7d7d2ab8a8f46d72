package io.queztl.api.spec;

import io.queztl.base.CommandException;
import io.queztl.base.files.RuntimeFolder;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Where a cluster may run a VM. Only {@code ha} can change after the VM is created.
 *
 * @param ha whether another node starts the VM when its own has failed
 * @param nodeLabels the labels that its node must have, with their values
 * @param affinity the names of VMs or groups with which it shares a node
 * @param antiAffinity the names of VMs or groups with which it never shares a node
 * @param group the group of which it is a member
 */
public record PlacementSpec(
        Ha ha,
        Map<String, String> nodeLabels,
        List<String> affinity,
        List<String> antiAffinity,
        @Nullable String group) {
    /** Any node, and no failover. */
    public static final PlacementSpec DEFAULT =
            new PlacementSpec(Ha.OFF, Map.of(), List.of(), List.of(), null);

    private static final int MAX_RULES = 64;

    /** Whether a VM fails over. */
    public enum Ha {
        /** The VM waits for its node. */
        OFF,
        /** It starts elsewhere once its old process can no longer write to its disks. */
        ON,
        /** The same, also with disks that only the lease protects from a second writer. */
        UNFENCED,
        /**
         * Like {@link #ON}, but flushes wait for no other node, and a failover loses the latest.
         */
        CHECKPOINTS;

        /**
         * Reads {@code on}, {@code off}, {@code unfenced} or {@code checkpoints}.
         *
         * @throws CommandException if it is anything else
         */
        public static Ha parse(String text) {
            return switch (text) {
                case "off" -> OFF;
                case "on" -> ON;
                case "unfenced" -> UNFENCED;
                case "checkpoints" -> CHECKPOINTS;
                default ->
                        throw CommandException.usage(
                                "invalid value '%s' for ha; expected 'on', 'off', 'unfenced' or 'checkpoints'."
                                        .formatted(text));
            };
        }
    }

    /** Copies the collections. */
    public PlacementSpec {
        nodeLabels = Map.copyOf(nodeLabels);
        affinity = List.copyOf(affinity);
        antiAffinity = List.copyOf(antiAffinity);
    }

    /** Returns whether it asks for nothing. */
    public boolean isDefault() {
        // A record's equals would cost each plain start a bootstrap method.
        return !failsOver() && !hasRules() && group == null;
    }

    /** Returns whether {@link #ha} is not off. */
    public boolean failsOver() {
        return ha != Ha.OFF;
    }

    /** Returns whether its flushes wait until a failover would keep them. */
    public boolean isSynchronous() {
        return failsOver() && ha != Ha.CHECKPOINTS;
    }

    /** Returns whether labels, affinity or anti-affinity limit the choice of nodes. */
    public boolean hasRules() {
        return !nodeLabels.isEmpty() || !affinity.isEmpty() || !antiAffinity.isEmpty();
    }

    /** Returns the first required label, by key, that a node does not have; null if it has all. */
    public @Nullable String missingLabel(Map<String, String> present) {
        String first = null;
        for (Map.Entry<String, String> label : nodeLabels.entrySet()) {
            String key = label.getKey();
            if (!label.getValue().equals(present.get(key))
                    && (first == null || key.compareTo(first) < 0)) {
                first = key;
            }
        }
        return first == null ? null : NodeLabels.text(first, nodeLabels.getOrDefault(first, ""));
    }

    /** Returns a copy with another failover mode. */
    public PlacementSpec withHa(Ha other) {
        return new PlacementSpec(other, nodeLabels, affinity, antiAffinity, group);
    }

    /** Returns a copy for a member of another group, or of none. */
    public PlacementSpec withGroup(@Nullable String other) {
        return new PlacementSpec(ha, nodeLabels, affinity, antiAffinity, other);
    }

    /**
     * Checks the names and the labels.
     *
     * @throws CommandException if one is invalid, or the rules contradict each other
     */
    public void validate() {
        if (nodeLabels.size() + affinity.size() + antiAffinity.size() > MAX_RULES) {
            throw CommandException.usage(
                    "a VM can have at most %d node labels, affinities and anti-affinities; use fewer."
                            .formatted(MAX_RULES));
        }
        for (Map.Entry<String, String> label : nodeLabels.entrySet()) {
            NodeLabels.check(label.getKey(), label.getValue());
        }
        for (String name : antiAffinity) {
            checkName("anti-affinity", name);
        }
        for (String name : affinity) {
            checkName("affinity", name);
            if (antiAffinity.contains(name)) {
                throw CommandException.usage(
                        "the VM has both affinity and anti-affinity to '%s'; leave one of them out."
                                .formatted(name));
            }
        }
        if (group != null) {
            checkName("group", group);
        }
    }

    private static void checkName(String what, String name) {
        if (!RuntimeFolder.NAME.matcher(name).matches()) {
            throw CommandException.usage(
                    "invalid %s '%s': a name has at most 63 letters, digits, '.', '_' and '-', and starts with a letter or digit."
                            .formatted(what, name));
        }
    }
}
