package io.queztl.api.backup;

import io.queztl.base.CommandException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Chooses what is backed up: the VMs that are named, and those that have all the labels.
 *
 * @param vms names
 * @param labels each {@code KEY=VALUE}, or {@code KEY} for any value
 * @param all every VM whose data matters, and in a cluster its configuration
 * @param cluster the cluster's configuration
 */
public record VmSelection(List<String> vms, List<String> labels, boolean all, boolean cluster) {
    /** The label that has a container's Compose project. */
    public static final String PROJECT = "com.docker.compose.project";

    /** Sorts the lists, so that equal choices are equal. */
    public VmSelection {
        vms = vms.stream().distinct().sorted().toList();
        labels = labels.stream().distinct().sorted().toList();
        checkLabels(labels);
        if (all == (!vms.isEmpty() || !labels.isEmpty() || cluster)) {
            throw CommandException.usage(
                    "expected VMs, labels or the cluster, or else all; see 'queztl backup --help'.");
        }
    }

    /** Returns the choice of one VM. */
    public static VmSelection of(String vm) {
        return new VmSelection(List.of(vm), List.of(), false, false);
    }

    static void checkLabels(List<String> labels) {
        for (String label : labels) {
            if (label.isEmpty() || label.startsWith("=")) {
                throw CommandException.usage(
                        "invalid label '%s'; expected KEY or KEY=VALUE.".formatted(label));
            }
        }
    }

    /** Returns whether there are conditions, and a VM's labels meet all of them. */
    public static boolean matches(List<String> conditions, Map<String, String> labels) {
        for (String condition : conditions) {
            String[] parts = condition.split("=", 2);
            String value = labels.get(parts[0]);
            if (value == null || (parts.length == 2 && !value.equals(parts[1]))) {
                return false;
            }
        }
        return !conditions.isEmpty();
    }

    /** Returns a copy with other names. */
    public VmSelection named(List<String> others) {
        return new VmSelection(others, labels, all, cluster);
    }

    /** Returns it as it is typed. */
    @Override
    public String toString() {
        List<String> words = new ArrayList<>(vms);
        labels.forEach(label -> words.add("--label " + label));
        if (all || cluster) {
            words.add(all ? "--all" : "--cluster");
        }
        return String.join(" ", words);
    }
}
